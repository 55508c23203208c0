import Testing

@testable import ClientCore

/// Tests configuring clients with Kafka's property names.
@Suite struct PropertyNameTests {
    private let bootstrap = ["bootstrap.servers": "b:9092"]

    @Test func rejectsUnknownProperties() throws {
        let misspelt = bootstrap.merging(["linger.millis": "5"]) { $1 }
        #expect(
            throws: ClientError.invalidSetting(
                key: "linger.millis", value: "5", reason: "unknown client property")
        ) { try ProducerSettings(properties: misspelt) }
        let near = bootstrap.merging(["fetch.min.byte": "1"]) { $1 }
        let error = #expect(throws: ClientError.self) { try ConsumerSettings(properties: near) }
        #expect("\(error as Any)".contains("did you mean fetch.min.bytes?"))
        // Properties of another kind of client are also unknown.
        #expect(throws: ClientError.self) {
            try AdminSettings(properties: bootstrap.merging(["acks": "all"]) { $1 })
        }
        var lenient = ProducerSettings(network: NetworkSettings(bootstrap: []))
        try lenient.apply(misspelt)
    }

    @Test func explainsPropertiesThatAreSetInCode() throws {
        let given = bootstrap.merging(["interceptor.classes": "org.Example"]) { $1 }
        let error = #expect(throws: ClientError.self) { try ProducerSettings(properties: given) }
        #expect("\(error as Any)".contains("interceptors to the client's init"))
    }

    @Test func errorsOmitSecrets() {
        for name in ["ssl.engine.password", "sasl.oauthbearer.client.secret"] {
            let error = #expect(throws: ClientError.self) {
                try PropertyNames.check([name: "sesame"], of: .consumer)
            }
            #expect(!"\(error as Any)".contains("sesame"))
        }
    }

    @Test func acceptsKafkaPropertyNames() throws {
        let given = bootstrap.merging([
            "key.deserializer": "x", "group.id": "g", "metadata.recovery.strategy": "none",
            "metadata.recovery.rebootstrap.trigger.ms": "7", "enable.metrics.push": "false",
        ]) { $1 }
        let settings = try ConsumerSettings(properties: given)
        #expect(settings.group?.id == "g" && !settings.network.rebootstraps)
        #expect(settings.network.rebootstrapTrigger == .milliseconds(7))
        #expect(!settings.network.pushesMetrics)
        #expect(throws: ClientError.self) { try ConsumerSettings(properties: ["group.id": "g"]) }
    }

    @Test func eachClientTypeAcceptsItsOwnProperties() throws {
        let producer = try ProducerSettings(
            properties: bootstrap.merging(["partitioner": "consistent_random"]) { $1 })
        #expect(producer.partitioning == .crc32)
        let admin = try AdminSettings(properties: ["bootstrap.controllers": "c:9093"])
        #expect(admin.network.asksControllers)
        #expect(throws: ClientError.self) { try AdminSettings(properties: [:]) }
        #expect(throws: ClientError.self) {
            try ProducerSettings(properties: ["bootstrap.controllers": "c:9093"])
        }
    }

    /// An invalid value and the expected reason for its rejection.
    struct Refused: Sendable, CustomTestStringConvertible {
        var key: String
        var value: String
        var reason: String
        var testDescription: String { "\(key)=\(value)" }
        init(_ key: String, _ value: String, _ reason: String) {
            self.key = key
            self.value = value
            self.reason = reason
        }
    }

    @Test(arguments: [
        Refused("batch.size", "-1", "expected an integer from 0 to 2147483647"),
        Refused("max.request.size", "0", "expected an integer from 1 to 2147483647"),
        Refused("buffer.memory", "much", "expected an integer from 1 to 9223372036854775807"),
        Refused("linger.ms", "-1", "expected a number of milliseconds, at least 0"),
        Refused("enable.idempotence", "yes", "expected true or false"),
        Refused("acks", "2", "expected all, 1 or 0"),
        Refused("compression.type", "zip", "expected none, gzip, snappy, lz4 or zstd"),
        Refused("compression.none.level", "high", "expected an integer"),
        Refused("partitioner", "random", "expected murmur2_random or consistent_random"),
        Refused("bootstrap.servers", "b", "'b' is not a valid host:port"),
        Refused("bootstrap.servers", " , ", "expected at least one host:port"),
    ])
    func validatesProducerValues(refused: Refused) throws {
        var settings = ProducerSettings(network: NetworkSettings(bootstrap: []))
        #expect(
            throws: ClientError.invalidSetting(
                key: refused.key, value: refused.value, reason: refused.reason)
        ) { try settings.apply([refused.key: refused.value]) }
    }

    @Test(arguments: [
        Refused("group.protocol", "modern", "expected classic or consumer"),
        Refused(
            "partition.assignment.strategy", "range,fair",
            "expected range, roundrobin, sticky or cooperative-sticky"),
        Refused("partition.assignment.strategy", "", "expected at least one assignor"),
        Refused(
            "isolation.level", "serializable", "expected read_committed or read_uncommitted"),
        Refused(
            "auto.offset.reset", "middle",
            "expected earliest, latest, none or by_duration:PnDTnHnMn.nS"),
        Refused(
            "auto.offset.reset", "by_duration:-PT1H",
            "expected earliest, latest, none or by_duration:PnDTnHnMn.nS"),
        Refused("metadata.recovery.strategy", "hope", "expected rebootstrap or none"),
    ])
    func validatesConsumerValues(refused: Refused) throws {
        var settings = ConsumerSettings(network: NetworkSettings(bootstrap: []))
        #expect(
            throws: ClientError.invalidSetting(
                key: refused.key, value: refused.value, reason: refused.reason)
        ) { try settings.apply(["group.id": "g", refused.key: refused.value]) }
    }

    @Test func parsesAndSortsAddresses() throws {
        let list = try BrokerAddress.list(" b:2, PLAINTEXT://a:9092 ,[::1]:1,b:1")
        #expect(list.sorted().map(\.description) == ["[::1]:1", "a:9092", "b:1", "b:2"])
        for text in ["b:0", "b:65536", ":9092", "b", "[]:1"] {
            #expect(throws: ClientError.self) { try BrokerAddress.list(text) }
        }
    }

    /// The client eventually rebootstraps if its brokers are reachable but return no metadata
    /// (KIP-1102).
    @Test(arguments: [true, false])
    func forgetsBrokersThatReturnNoMetadata(rebootstraps: Bool) throws {
        let cluster = ModelCluster(partitions: 1)
        let driver = try ProducerDriver(cluster) {
            $0.network.rebootstraps = rebootstraps
            $0.network.rebootstrapTrigger = .seconds(20)
            $0.network.metadataMaxAge = .seconds(1)
        }
        try driver.open()
        cluster.metadataError = .unknownServerError
        let began = driver.now
        let asked = cluster.seen.count
        var first: ClientInstant?
        try driver.run(for: .seconds(60)) {
            let hasBegunAnew = driver.core.network.nodes.keys.contains(.bootstrap(0))
            if hasBegunAnew, first == nil { first = driver.now }
            return first != nil
        }
        // The client backs off after errors, however stale its metadata is.
        #expect(cluster.seen.count - asked < 100)
        if rebootstraps {
            let pause = try #require(first) - began
            #expect(pause >= .seconds(19) && pause < .seconds(25))
        } else {
            #expect(first == nil)
        }
    }
}
