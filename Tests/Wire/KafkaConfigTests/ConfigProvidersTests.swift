import Testing

@testable import KafkaConfig

/// In-memory files, in which `/link` is a symbolic link to `/secrets`.
private struct Files: ConfigFiles {
    var texts = [
        "/secrets/db.properties": "user=me\npassword=s3cret word\n", "/secrets/rack": "b\n",
        "/other/x": "hidden",
    ]

    func text(of path: String) throws(ConfigError) -> String {
        guard let real = realPath(path), let text = texts[real] else {
            throw .conflict("Cannot read \(path)")
        }
        return text
    }

    func realPath(_ path: String) -> String? {
        let real = path.hasPrefix("/link") ? "/secrets" + path.dropFirst(5) : path
        return texts.keys.contains { $0 == real || $0.hasPrefix(real + "/") } ? real : nil
    }

    func isFile(_ path: String) -> Bool { realPath(path).flatMap { texts[$0] } != nil }
}

@Suite struct ConfigProvidersTests {
    private static let package = "org.apache.kafka.common.config.provider."
    private static let providers = """
        config.providers=file, dir,env
        config.providers.file.class=\(package)FileConfigProvider
        config.providers.dir.class=\(package)DirectoryConfigProvider
        config.providers.env.class=\(package)EnvVarConfigProvider

        """

    private func load(
        _ lines: String, providers: String = providers, environment: [String: String] = [:],
        overrides: [PropertiesFile.Entry] = []
    ) throws -> BrokerConfig {
        let text = """
            process.roles=broker,controller
            node.id=7
            controller.quorum.voters=7@localhost:9093
            listeners=PLAINTEXT://:9092,CONTROLLER://:9093
            controller.listener.names=CONTROLLER

            """
        return try BrokerConfig(
            file: PropertiesFile.parse(text + providers + lines), environment: environment,
            overrides: overrides, files: Files())
    }

    @Test func variablesAreReplaced() throws {
        let config = try load(
            """
            broker.rack=${dir:/secrets:rack}
            ssl.keystore.password=${file:/secrets/db.properties:password}
            num.partitions=${env:COUNT}0
            sasl.kerberos.service.name=a$b-${file:/link/db.properties:user}-${no}-${other:x}
            """, environment: ["COUNT": "3", "MARTLET_LOG_DIRS": "/d/${env:COUNT}"],
            overrides: [.init(key: "default.replication.factor", value: "${env:COUNT}")])
        #expect(config.text(.brokerRack) == "b")
        #expect(config.text(.sslKeystorePassword) == "s3cret word")
        #expect(config.number(.numPartitions) == 30)
        #expect(config.number(.defaultReplicationFactor) == 3)
        #expect(config.logDirs == ["/d/3"])
        #expect(config.text(.saslKerberosServiceName) == "a$b-me-${no}-${other:x}")
        #expect(config.warnings.isEmpty)
    }

    @Test(arguments: [
        "${file:/secrets/db.properties:nothing}", "${env:NOTHING}", "${dir:/secrets:nothing}",
        "${dir:/secrets:../other/x}", "${file::user}",
    ])
    func keepsAndReportsUnresolvedVariables(variable: String) throws {
        let config = try load("broker.rack=\(variable)")
        #expect(config.text(.brokerRack) == variable)
        #expect(
            config.warnings == [
                "broker.rack: the config provider has no value for \(variable), so the "
                    + "variable is left unresolved"
            ])
    }

    @Test func allowlistsRestrictProviders() throws {
        let bounds = """
            config.providers.file.param.allowed.paths=/link,/other/x
            config.providers.dir.param.allowed.paths=/secrets
            config.providers.env.param.allowlist.pattern=APP_.*

            """
        let config = try load(
            """
            broker.rack=${file:/secrets/db.properties:user}${dir:/other:x}
            sasl.kerberos.service.name=${env:APP_A}${env:MY_APP_A}
            """, providers: Self.providers + bounds,
            environment: ["APP_A": "a", "MY_APP_A": "b"])
        #expect(config.text(.brokerRack) == "me${dir:/other:x}")
        #expect(config.text(.saslKerberosServiceName) == "a${env:MY_APP_A}")
        #expect(config.warnings.count == 2)
    }

    @Test(arguments: [
        ("config.providers=v\nconfig.providers.v.class=com.example.Vault", "com.example.Vault"),
        (providers + "config.providers.file.param.allowed.paths=secrets", "secrets"),
        (providers + "config.providers.dir.param.allowed.paths=/missing", "/missing"),
        (providers + "config.providers.env.param.allowlist.pattern=(", "regular expression"),
        (providers + "broker.rack=${file:/missing:a}", "/missing"),
        (providers + "broker.rack=${env:path:A}", "path"),
    ])
    func reportsInvalidProviderConfigs(lines: String, part: String) {
        #expect {
            _ = try load(lines, providers: "")
        } throws: {
            "\($0)".contains(part)
        }
    }

    @Test func warnsAboutProviderWithoutClass() throws {
        let config = try load("broker.rack=${v:a}", providers: "config.providers=v\n")
        #expect(config.text(.brokerRack) == "${v:a}")
        #expect(
            config.warnings == [
                "config.providers lists v, but config.providers.v.class is not set"
            ])
    }
}
