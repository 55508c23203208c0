import KafkaConfig
import KafkaProtocol
import Testing

@testable import ClusterController

/// Tests that a change to each of Apache Kafka's dynamic broker configs either takes effect or is
/// rejected with guidance.
@Suite struct BrokerConfigChangeTests {
    private func set(
        _ cluster: inout TestCluster, _ resource: ConfigResource, _ configs: [String: String]
    ) throws -> IncrementalAlterConfigsResponse.AlterConfigsResourceResponse {
        var request = IncrementalAlterConfigsRequest()
        request.resources = [
            .init(
                resourceType: resource.type.rawValue, resourceName: resource.name,
                configs: configs.sorted { $0.key < $1.key }.map {
                    .init(name: $0.key, configOperation: 0, value: $0.value)
                })
        ]
        let response = try cluster.apply(cluster.controller.incrementalAlterConfigs(request))
        return try #require(response.responses.first)
    }

    private func describe(
        _ cluster: TestCluster, _ resource: ConfigResource, _ key: String
    ) throws -> DescribeConfigsResponse.DescribeConfigsResourceResult {
        let request = DescribeConfigsRequest(
            resources: [
                .init(
                    resourceType: resource.type.rawValue, resourceName: resource.name,
                    configurationKeys: [key])
            ], includeSynonyms: true)
        let result = try #require(cluster.controller.describeConfigs(request).results.first)
        return try #require(result.configs.first)
    }

    /// For each key, a non-default value as a user might type it, and its described form.
    static let taken: [(key: String, text: String, shown: String)] = [
        ("compression.gzip.level", " 9", "9"), ("compression.lz4.level", "5 ", "5"),
        ("compression.type", " zstd ", "zstd"), ("compression.zstd.level", "\t7", "7"),
        ("cordoned.log.dirs", " /a , /b ", "/a,/b"),
        ("follower.replication.throttled.rate", "1000 ", "1000"),
        ("group.consumer.assignment.interval.ms", " 500", "500"),
        ("group.share.assignment.interval.ms", " 500", "500"),
        ("errors.deadletterqueue.auto.create.topics.enable", "TRUE ", "true"),
        ("errors.deadletterqueue.topic.name.prefix", " dead.", "dead."),
        ("leader.replication.throttled.rate", "2000 ", "2000"),
        ("log.cleaner.backoff.ms", "10 ", "10"),
        ("log.cleaner.dedupe.buffer.size", "33554432 ", "33554432"),
        ("log.cleaner.delete.retention.ms", "10 ", "10"),
        ("log.cleaner.io.buffer.load.factor", "0.5 ", "0.5"),
        ("log.cleaner.io.buffer.size", "65536 ", "65536"),
        ("log.cleaner.io.max.bytes.per.second", "1e6 ", "1000000.0"),
        ("log.cleaner.max.compaction.lag.ms", "10 ", "10"),
        ("log.cleaner.min.cleanable.ratio", "0.1 ", "0.1"),
        ("log.cleaner.min.compaction.lag.ms", "10 ", "10"), ("log.cleaner.threads", "2 ", "2"),
        ("log.cleanup.policy", "delete , compact", "delete,compact"),
        ("log.index.interval.bytes", "10 ", "10"), ("log.index.size.max.bytes", "10 ", "10"),
        ("log.message.timestamp.after.max.ms", "10 ", "10"),
        ("log.message.timestamp.before.max.ms", "10 ", "10"),
        ("log.message.timestamp.type", "LogAppendTime ", "LogAppendTime"),
        ("log.retention.bytes", "10 ", "10"), ("log.retention.ms", "31536000000 ", "31536000000"),
        ("log.roll.jitter.ms", "10 ", "10"), ("log.roll.ms", "10 ", "10"),
        ("log.segment.bytes", "1048576 ", "1048576"), ("log.segment.delete.delay.ms", "10 ", "10"),
        ("martlet.internal.topics", "t:growing ", "t:growing"),
        ("martlet.disk.min.free.bytes", "10 ", "10"), ("martlet.scrub.request", "a:t ", "a:t"),
        ("martlet.scrub.bytes.per.second", "2048 ", "2048"),
        ("martlet.scrub.interval.ms", "10 ", "10"), ("martlet.balance", " advise", "advise"),
        ("martlet.balance.bytes.per.second", "2048 ", "2048"),
        ("martlet.balance.disk.percent", "50 ", "50"), ("martlet.balance.max.moves", "5 ", "5"),
        ("martlet.balance.interval.ms", "500 ", "500"), ("martlet.balance.leader.rack", "a ", "a"),
        ("martlet.balance.paused", "TRUE ", "true"),
        ("martlet.balance.remove.brokers", "8 , 9", "8,9"),
        ("martlet.balance.replace.after.ms", "1000 ", "1000"),
        ("martlet.tombstone.grace.ms", "2000 ", "2000"),
        ("martlet.replica.slow.ms", "10 ", "10"), ("martlet.acls.max", "10 ", "10"),
        ("martlet.client.ids.max", "10 ", "10"), ("martlet.groups.max", "10 ", "10"),
        ("martlet.producer.ids.max", "10 ", "10"), ("martlet.transactional.ids.max", "10 ", "10"),
        ("martlet.remote.deleted.topic.retention.ms", "10 ", "10"),
        ("martlet.remote.resume.enable", " False", "false"),
        ("martlet.repair.accepted.loss", "a:0:1-2 ", "a:0:1-2"),
        ("max.connection.creation.rate", "10 ", "10"), ("max.connections", "10 ", "10"),
        ("max.connections.per.ip", "10 ", "10"),
        ("max.connections.per.ip.overrides", "a:1 ", "a:1"), ("message.max.bytes", "10 ", "10"),
        ("min.insync.replicas", "2 ", "2"), ("num.io.threads", "16 ", "16"),
        ("num.replica.fetchers", "2 ", "2"), ("config.providers", "env ", "env"),
        ("listeners", "A://:1, B://:2", "A://:1,B://:2"),
        ("listener.security.protocol.map", "A:SSL ", "A:SSL"),
        ("producer.id.expiration.ms", "10 ", "10"),
        ("replica.alter.log.dirs.io.max.bytes.per.second", "10 ", "10"),
        ("transaction.partition.verification.enable", " False", "false"),
        ("unclean.leader.election.enable", "TRUE ", "true"),
        ("follower.fetch.last.tiered.offset.enable", "TRUE ", "true"),
        ("log.local.retention.bytes", "10 ", "10"), ("log.local.retention.ms", "10 ", "10"),
        ("log.remote.copy.lag.bytes", "10 ", "10"), ("log.remote.copy.lag.ms", "10 ", "10"),
        ("martlet.remote.recovery.point.interval.ms", "10 ", "10"),
        ("martlet.remote.upload.interval.ms", "10 ", "10"),
        ("remote.fetch.max.wait.ms", "10 ", "10"),
        ("remote.list.offsets.request.timeout.ms", "10 ", "10"),
        ("remote.log.manager.copier.thread.pool.size", "12 ", "12"),
        ("remote.log.manager.copy.max.bytes.per.second", "10 ", "10"),
        ("remote.log.manager.fetch.max.bytes.per.second", "10 ", "10"),
        ("remote.log.reader.threads", "12 ", "12"),
    ]

    @Test func acceptedConfigIsEffectiveAndDescribed() throws {
        for (key, text, shown) in Self.taken {
            var cluster = try TestCluster()
            // With eligible leader replicas, `min.insync.replicas` is cluster-wide; cordons are per
            // broker.
            let isClusterWide = key == "min.insync.replicas" || key.hasPrefix("martlet.balance")
            let resource: ConfigResource = isClusterWide ? .allBrokers : .broker(1)
            let result = try set(&cluster, resource, [key: text])
            expectError(result.errorCode, result.errorMessage, is: .none)
            #expect(
                cluster.controller.brokerConfigs.value(named: key)?.description == shown, "\(key)")
            let entry = try describe(cluster, .broker(1), key)
            #expect(entry.value == shown && !entry.readOnly, "\(key)")
            #expect(entry.synonyms.first?.value == text, "\(key)")
        }
    }

    @Test func rejectsUnsupportedDynamicConfig() throws {
        // `TieringRuleTests` covers the keys that depend on a remote store, and `StepTests` the
        // balancer's.
        let taken = Set(
            Self.taken.map(\.key)
                + ["grace.periods", "history", "new.topics", "owner"].map { "martlet.remote.\($0)" }
                + BrokerConfigs.balancer.map(\.name)
        )
        var cluster = try TestCluster()
        for definition in BrokerConfigs.all where !definition.isReadOnly {
            let key = definition.name
            if taken.contains(key) || definition.keyClass == .irrelevant { continue }
            let isNumber = [.int, .short, .long, .double].contains(definition.type)
            let text = definition.defaultValue ?? (isNumber ? "5" : "x")
            let result = try set(&cluster, .broker(1), [key: text])
            let isOfLinks = key == "martlet.links.deleted.topics"
            expectError(result.errorCode, nil, is: isOfLinks ? .invalidConfig : .invalidRequest)
            let message = try #require(result.errorMessage)
            let saysWhy = [
                "restart it: [\(key)]",
                "\(key) is maintained by the controller and cannot be altered.",
                "\(key) cannot be altered this way. Use martlet link.",
                "only per-listener using the listener prefix: [\(key)]",
            ].contains { message.hasSuffix($0) }
            #expect(saysWhy, "\(key): \(message)")
            #expect(cluster.delta.isEmpty)
            // Internal keys are described only if they are set.
            if definition.isInternal { continue }
            #expect(try describe(cluster, .broker(1), key).readOnly, "\(key)")
        }
    }

    @Test func rejectionNamesTheRemedy() throws {
        var cluster = try TestCluster()
        let result = try set(&cluster, .broker(1), ["num.network.threads": "4"])
        expectError(
            result.errorCode, result.errorMessage, is: .invalidRequest,
            "These configs are read only at startup. Set them in the node's configuration file "
                + "and restart it: [num.network.threads]")
    }

    @Test func acceptsSecurityKeysOnlyOfANewListener() throws {
        var cluster = try TestCluster()
        let existing = try #require(cluster.image.brokers[1]?.endpoints.first?.listener)
        func error(securing name: String) throws -> Int16 {
            try set(
                &cluster, .broker(1),
                [
                    "listeners": "\(existing)://:1,NEW://:2",
                    "listener.name.\(name.lowercased()).sasl.enabled.mechanisms": "PLAIN",
                ]
            ).errorCode
        }
        #expect(try error(securing: existing) == KafkaError.invalidRequest.rawValue)
        #expect(try error(securing: "absent") == KafkaError.invalidRequest.rawValue)
        #expect(try error(securing: "NEW") == 0)
    }

    @Test func storesIrrelevantDynamicConfig() throws {
        var cluster = try TestCluster()
        let result = try set(&cluster, .broker(1), ["background.threads": "12"])
        expectError(result.errorCode, result.errorMessage, is: .none)
        #expect(try describe(cluster, .broker(1), "background.threads").value == "12")
        #expect(cluster.controller.brokerConfigs.ignoredKeys.isEmpty)
    }

    /// Earlier releases accepted such values but ignored them.
    @Test func storedUnsupportedConfigIsNotDescribedAsEffective() throws {
        var cluster = try TestCluster()
        cluster.controller.settings.staticConfigs = ["num.network.threads": "3"]
        try cluster.append([
            .configRecord(ConfigRecord(.broker(1), "num.network.threads", "9")),
            .configRecord(ConfigRecord(.broker(1), "listeners", "PLAINTEXT://:1")),
        ])
        let entry = try describe(cluster, .broker(1), "num.network.threads")
        #expect(entry.value == "3" && entry.configSource == ConfigSource.staticBroker.rawValue)
        #expect(cluster.controller.brokerConfigs.numberIfSet(.numNetworkThreads) == 3)
        let other = try set(&cluster, .broker(1), ["log.cleaner.threads": "2"])
        expectError(other.errorCode, other.errorMessage, is: .none)
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "1",
                configs: [.init(name: "listeners", configOperation: 1, value: nil)])
        ])
        let response = try cluster.apply(cluster.controller.incrementalAlterConfigs(request))
        #expect(response.responses.map(\.errorCode) == [0])
        #expect(cluster.image.configs[.broker(1)]["listeners"] == nil)
    }

    @Test func describesStoredSecurityConfigsAndHidesPasswords() throws {
        var cluster = try TestCluster()
        let location = "listener.name.s.ssl.keystore.location"
        let password = "listener.name.s.ssl.keystore.password"
        cluster.controller.settings.staticConfigs = [location: "/old", "ssl.client.auth": "none"]
        let result = try set(&cluster, .broker(1), [location: "/new", password: "secret"])
        expectError(result.errorCode, result.errorMessage, is: .none)
        try cluster.append([.configRecord(ConfigRecord(.broker(1), "ssl.client.auth", "required"))])
        for (key, value) in [(location, "/new"), (password, nil), ("ssl.client.auth", "required")] {
            let entry = try describe(cluster, .broker(1), key)
            #expect(entry.value == value && entry.synonyms.first?.value == value, "\(key)")
            #expect(entry.configSource == ConfigSource.dynamicBroker.rawValue, "\(key)")
        }
        #expect(cluster.controller.brokerConfigs.ignoredKeys.isEmpty)
        let type = "listener.name.s.ssl.keystore.type"
        _ = try set(&cluster, .broker(1), [type: "PEM"])
        let synonyms = try describe(cluster, .broker(1), type).synonyms
        #expect(synonyms.map(\.name) == [type, "ssl.keystore.type"])
    }

    @Test func brokerValidatesAgainstItsStaticConfig() throws {
        var cluster = try TestCluster(brokers: 2)
        cluster.controller.settings.staticConfigs = ["num.io.threads": "2"]
        let own = try set(&cluster, .broker(1), ["num.io.threads": "5"])
        expectError(
            own.errorCode, own.errorMessage, is: .invalidRequest,
            "Dynamic thread count update validation failed for num.io.threads=5, value should not "
                + "be greater than double the current value 2")
        // This node does not know the static configuration of broker 2.
        let other = try set(&cluster, .broker(2), ["num.io.threads": "64"])
        expectError(other.errorCode, other.errorMessage, is: .none)
    }

    @Test func describesHostDependentDefaults() throws {
        var cluster = try TestCluster()
        cluster.controller.settings.givenConfigs = ["num.network.threads": "6", "broker.id": "1"]
        let threads = try describe(cluster, .broker(1), "num.network.threads")
        #expect(threads.value == "6")
        #expect(threads.configSource == ConfigSource.defaultValue.rawValue)
        #expect(try describe(cluster, .broker(1), "broker.id").value == "1")
    }

    /// Earlier releases and Apache Kafka store values exactly as they were given.
    @Test func parsesStoredValuesLikeKafka() throws {
        var cluster = try TestCluster(brokers: 2)
        try cluster.create("t", partitions: -1, replicas: -1, assignments: [[1, 2]])
        try cluster.append([
            .configRecord(ConfigRecord(.topic("t"), "min.insync.replicas", "2 ")),
            .configRecord(ConfigRecord(.topic("t"), "unclean.leader.election.enable", " True")),
            .configRecord(ConfigRecord(.topic("t"), "retention.ms", "soon")),
        ])
        let topic = try #require(cluster.image.topics["t"])
        let rules = ElectionRules(cluster.controller)
        #expect(rules.minISR(of: topic) == 2)
        #expect(rules.allowsUnclean(topic))
        let configs = cluster.controller.topicConfigs(of: "t")
        #expect(
            configs.number(.retentionMs) == 604_800_000, "an unparsable value is treated as unset"
        )
    }

    @Test func matchesListEntriesDespiteWhitespace() throws {
        var cluster = try TestCluster()
        try cluster.create("t", configs: ["cleanup.policy": "delete , compact"])
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: "t",
                configs: [.init(name: "cleanup.policy", configOperation: 3, value: " compact ")])
        ])
        try cluster.apply(cluster.controller.incrementalAlterConfigs(request))
        #expect(cluster.controller.topicConfigs(of: "t").list(.cleanupPolicy) == ["delete"])
    }

    @Test func groupConfigBoundsComeFromBrokerConfigs() throws {
        var cluster = try TestCluster()
        cluster.controller.settings.staticConfigs = [
            "group.consumer.max.session.timeout.ms": " 70000 "
        ]
        let group = ConfigResource(.group, "g")
        let within = try set(&cluster, group, ["consumer.session.timeout.ms": " 65000\t"])
        expectError(within.errorCode, within.errorMessage, is: .none)
        #expect(try describe(cluster, group, "consumer.session.timeout.ms").value == "65000")
        let beyond = try set(&cluster, group, ["consumer.session.timeout.ms": "70001"])
        expectError(beyond.errorCode, nil, is: .invalidConfig)
    }
}
