import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import Testing

/// Tests that unsupported keys are rejected by their full name wherever they are set.
@Suite struct DeclaredKeyTests {
    private static let worker = [
        "bootstrap.servers": "localhost:9092", "key.converter": "Json", "value.converter": "Json",
        "offset.storage.file.filename": "offsets",
    ]
    private static let avro = [
        "value.converter": "Avro", "value.converter.schema.registry.url": "u",
    ]
    private static let unwrap = ["transforms": "u", "transforms.u.type": "ExtractNewRecordState"]

    private func check(
        _ config: [String: String], resolved: [String: String] = [:]
    ) -> ConfigCheck {
        let all = config.merging(["name": "c", "connector.class": "X", "topics": "t"]) { $1 }
        return ConfigCheck(
            all, resolved: all.merging(resolved) { $1 }, .sink, own: [], catalog: .builtIn,
            worker: Self.worker, together: { _ in [] })
    }

    @Test(arguments: [
        (avro, "value.converter.use.schema.id", "7"),
        (avro, "value.converter.use.latest.version", "true"),
        (avro, "value.converter.basic.auth.credentials.source", "SASL_INHERIT"),
        (avro, "value.converter.schema.registry.ssl.cipher.suites", "TLS_AES_128_GCM_SHA256"),
        (unwrap, "transforms.u.drop.fields.header.name", "h"),
    ])
    func rejectsPluginKeys(base: [String: String], key: String, value: String) {
        let config = base.merging([key: value]) { $1 }
        #expect(check(base).errors == [])
        #expect(check(config).entries.filter { !$0.errors.isEmpty }.map(\.name) == [key])
        var places = [(connector: config, worker: Self.worker)]
        if key.hasPrefix("value.") { places.append(([:], Self.worker.merging(config) { $1 })) }
        for (connector, worker) in places {
            let error = #expect(throws: ConfigError.self) {
                try RecordPipeline(connector, worker: worker, .builtIn)
            }
            #expect(error?.description.hasPrefix(key) == true)
        }
    }

    @Test func rejectsClientKeys() throws {
        let key = "consumer.override.interceptor.classes"
        #expect(check([key: "com.example.Decrypt"]).errors.map { $0.hasPrefix(key) } == [true])
        let monitoring = "io.confluent.monitoring.clients.interceptor.MonitoringConsumerInterceptor"
        #expect(check([key: monitoring]).errors == [])
        for key in ["producer.interceptor.classes", "producer.partitioner.class"] {
            let error = #expect(throws: ConfigError.self) {
                try WorkerSettings(Self.worker.merging([key: "com.example.Mine"]) { $1 })
            }
            #expect(error?.description.hasPrefix(key) == true)
        }
    }

    @Test(arguments: ["value.converter", "transforms.u.type"])
    func unknownClassesPointToTheGuide(key: String) {
        let errors = check(Self.unwrap.merging([key: "com.example.Mine"]) { $1 }).errors
        #expect(errors.map { $0.hasSuffix("docs/guides/java-connectors.md") } == [true])
    }

    @Test func redactsEachResolvedSecretInAConnectorsErrors() {
        var check = check(
            ["url": "db://${env:USER}:${env:PASS}@host", "password": "plain-one"],
            resolved: ["url": "db://alice:hunter2@host"])
        check.add([(key: "connector.class", error: "alice with hunter2 or plain-one is denied")])
        #expect(check.errors == ["${env:USER} with ${env:PASS} or [hidden] is denied"])
    }

    @Test func grantsOnlyTheConfiguredOrigins() throws {
        func names(_ allowed: String, _ origin: String, _ preflight: String? = nil) throws -> Int {
            let properties = Self.worker.merging(["access.control.allow.origin": allowed]) { $1 }
            return CrossOriginPolicy(try WorkerSettings(properties))
                .headers(origin: origin, preflight: preflight).count
        }
        #expect(try names("", "https://ui.test") == 0)
        #expect(try names("https://*.test", "https://ui.test") == 2)
        #expect(try names("https://*.test", "https://ui.test.example") == 0)
        #expect(try names("*", "https://ui.test", "GET") == 5)
        #expect(try names("*", "https://ui.test", "DELETE") == 0)
    }
}
