import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests that a config value takes effect, regardless of its spelling and its source.
@Suite struct ConfigsInForceTests {
    private func set(
        _ client: TestClient, _ type: Int8, _ name: String, _ key: String, _ value: String
    ) throws {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: type, resourceName: name,
                configs: [.init(name: key, configOperation: 0, value: value)])
        ])
        let response = try client.call(request).responses[0]
        #expect(response.errorCode == 0, "\(key): \(response.errorMessage ?? "")")
    }

    private func logConfig(_ node: TestNode, of topic: String = "words") throws -> LogConfig {
        try #require(node.view.topic(named: topic)?[0]).locked { $0.log.config }
    }

    // MARK: Static config file

    @Test(arguments: [
        "unclean.leader.election.interval.ms", "leader.imbalance.check.interval.seconds",
    ])
    func controllerAcceptsTheLongestInterval(key: String) throws {
        let clock = VirtualClock()
        clock.advance(ms: 1000)
        let node = try TestNode(clock: clock) { $0.staticConfigs[key] = "\(Int64.max)" }
        try node.connect().createTopic("words")
        node.advance(ms: 1000)
        #expect(try logConfig(node).minInSyncReplicas == 1)
    }

    @Test func normalizesWhitespaceAndCaseOfStaticConfigs() throws {
        let node = try TestNode {
            $0.staticConfigs = [
                "log.retention.ms": "31536000000 ", "min.insync.replicas": " 1\t",
                "auto.create.topics.enable": "False", "delete.topic.enable": " FALSE",
                "log.cleanup.policy": "compact , delete",
            ]
        }
        let client = node.connect()
        let request = MetadataRequest(topics: [.init(name: "new")], allowAutoTopicCreation: true)
        let new = try client.call(request).topics[0]
        #expect(KafkaError(rawValue: new.errorCode) == .unknownTopicOrPartition)
        try client.createTopic("words")
        let config = try logConfig(node)
        #expect(config.retentionMs == 31_536_000_000)
        #expect(config.compact && config.delete)
        let deletion = try client.call(DeleteTopicsRequest(topics: [.init(name: "words")]))
        #expect(
            deletion.responses.map(\.errorCode) == [KafkaError.topicDeletionDisabled.rawValue])
    }

    @Test func interBrokerListenerIsCaseInsensitive() throws {
        let node = try TestNode {
            $0.staticConfigs["inter.broker.listener.name"] = " internal "
        }
        #expect(node.view.settings.replication.listener == "INTERNAL")
    }

    // MARK: Topics

    @Test(arguments: [true, false])
    func normalizesWhitespaceAndCaseOfTopicConfigs(whenCreated: Bool) throws {
        let configs = [
            "retention.ms": "-1 ", "segment.bytes": " 2097152", "cleanup.policy": " compact ",
            "compression.type": "\tlz4 ", "message.timestamp.type": "LogAppendTime ",
            "unclean.leader.election.enable": "TRUE",
            "min.cleanable.dirty.ratio": " 0.25 ",
            "follower.replication.throttled.replicas": "0:1 ",
        ]
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words", configs: whenCreated ? configs : [:])
        if !whenCreated {
            for (key, value) in configs { try set(client, 2, "words", key, value) }
        }
        for node in [node, try node.restarted()] {
            let config = try logConfig(node)
            #expect(config.retentionMs == -1 && config.segmentBytes == 2_097_152)
            #expect(config.compact && !config.delete)
            #expect(config.compressionType == .lz4 && config.timestampType == .logAppendTime)
            #expect(config.minCleanableDirtyRatio == 0.25)
            #expect(config.followerThrottled.contains(partition: 0, broker: 1))
        }
    }

    // MARK: Dynamic log defaults

    struct LogEffect: Sendable {
        let key: String
        let text: String
        let holds: @Sendable (LogConfig) -> Bool

        init(_ key: String, _ text: String, _ holds: @escaping @Sendable (LogConfig) -> Bool) {
            self.key = key
            self.text = text
            self.holds = holds
        }
    }

    static let logEffects = [
        LogEffect("compression.type", "gzip ") { $0.compressionType == .gzip },
        LogEffect("log.cleaner.delete.retention.ms", "7 ") { $0.deleteRetentionMs == 7 },
        LogEffect("log.cleaner.max.compaction.lag.ms", "7 ") { $0.maxCompactionLagMs == 7 },
        LogEffect("log.cleaner.min.cleanable.ratio", "0.7 ") { $0.minCleanableDirtyRatio == 0.7 },
        LogEffect("log.cleaner.min.compaction.lag.ms", "7 ") { $0.minCompactionLagMs == 7 },
        LogEffect("log.cleanup.policy", " compact") { $0.compact && !$0.delete },
        LogEffect("log.index.interval.bytes", "7 ") { $0.indexIntervalBytes == 7 },
        LogEffect("log.index.size.max.bytes", "70 ") { $0.segmentIndexBytes == 70 },
        LogEffect("log.message.timestamp.after.max.ms", "7 ") { $0.timestampAfterMaxMs == 7 },
        LogEffect("log.message.timestamp.before.max.ms", "7 ") { $0.timestampBeforeMaxMs == 7 },
        LogEffect("log.message.timestamp.type", "LogAppendTime ") {
            $0.timestampType == .logAppendTime
        },
        LogEffect("log.retention.bytes", "7 ") { $0.retentionBytes == 7 },
        LogEffect("log.retention.ms", "7 ") { $0.retentionMs == 7 },
        LogEffect("log.roll.jitter.ms", "7 ") { $0.segmentJitterMs == 7 },
        LogEffect("log.roll.ms", "7 ") { $0.segmentMs == 7 },
        LogEffect("log.segment.bytes", "1048577 ") { $0.segmentBytes == 1_048_577 },
        LogEffect("log.segment.delete.delay.ms", "7 ") { $0.fileDeleteDelayMs == 7 },
        LogEffect("message.max.bytes", "7 ") { $0.maxMessageBytes == 7 },
        LogEffect("min.insync.replicas", "2 ") { $0.minInSyncReplicas == 2 },
        LogEffect("producer.id.expiration.ms", "7 ") { $0.producerIDExpirationMs == 7 },
    ]

    @Test func dynamicDefaultsApplyToOpenLogs() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        for effect in Self.logEffects {
            #expect(!effect.holds(try logConfig(node)), "\(effect.key) before")
            try set(client, 4, "", effect.key, effect.text)
            #expect(effect.holds(try logConfig(node)), "\(effect.key)")
        }
    }

    @Test func compressionLevelsApplyToOpenLogs() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        for (name, level) in [("gzip", 9), ("lz4", 5), ("zstd", 7)] {
            try set(client, 4, "1", "compression.type", name)
            try set(client, 4, "1", "compression.\(name).level", " \(level) ")
            #expect(try logConfig(node).compressionLevel == level)
        }
    }

    // MARK: Other broker configs

    @Test func dynamicLimitsApplyToNode() throws {
        let node = try TestNode()
        let client = node.connect()
        for (key, value) in [
            ("leader.replication.throttled.rate", "1000 "),
            ("follower.replication.throttled.rate", " 2000"),
            ("transaction.partition.verification.enable", "False "),
            ("group.consumer.assignment.interval.ms", "7 "), ("max.connections", "11 "),
            ("max.connection.creation.rate", "12 "), ("max.connections.per.ip", "13 "),
            ("max.connections.per.ip.overrides", "10.0.0.1: 14 "),
            ("listener.name.plaintext.max.connections", "9 "),
        ] {
            try set(client, 4, "1", key, value)
        }
        let replication = node.view.settings.replication
        #expect(replication.leaderThrottledRate == 1000)
        #expect(replication.followerThrottledRate == 2000)
        #expect(!node.view.transactionSettings.verifiesPartitions)
        #expect(node.view.groupEnvironment.settings.consumer.assignmentIntervalMs == 7)
        let limits = ConnectionLimits(
            node.view.controller, listener: "PLAINTEXT", brokerListeners: ["PLAINTEXT"])
        #expect(limits.total == 11 && limits.rate == 12 && limits.listenerTotal == 9)
        #expect(limits.limit(of: "10.0.0.2") == 13 && limits.limit(of: "10.0.0.1") == 14)
    }

    /// Topic configs have a minimum segment size, but these two broker configs do not.
    @Test func createsInternalTopicsWithSmallSegments() throws {
        let node = try TestNode { $0.staticConfigs["offsets.topic.segment.bytes"] = "1000 " }
        let response = try node.connect().call(
            MetadataRequest(topics: [.init(name: "__consumer_offsets")]))
        #expect(response.topics.map(\.errorCode) == [0])
        #expect(try logConfig(node, of: "__consumer_offsets").segmentBytes == 1000)
    }

    /// Earlier releases accepted such values, and Apache Kafka's own data may contain them.
    @Test func reportsUnappliedDynamicConfigs() throws {
        let node = try TestNode()
        _ = node.controller.active?.write([
            .configRecord(
                ConfigRecord(
                    resourceType: 4, resourceName: "1", name: "num.network.threads", value: "9"))
        ])
        node.controller.runUntilIdle()
        #expect(
            node.reports.all.contains {
                $0.contains("does not apply these dynamic broker configs: num.network.threads.")
            })
    }

    // MARK: Cleaners

    @Test func cleanersDivideTheLogs() {
        for count in 1...5 {
            let shares = (0..<count).map { CleanerAssignment(index: $0, of: count) }
            var taken = Array(repeating: 0, count: count)
            for partition in 0..<20 as Range<Int32> {
                let log = TopicPartition(topic: "words", partition: partition)
                let owners = shares.indices.filter { shares[$0].contains(log) }
                #expect(owners.count == 1)
                taken[owners[0]] += 1
            }
            #expect(taken.allSatisfy { $0 >= 20 / count })
        }
    }
}
