import Testing

@testable import KafkaConfig

@Suite struct DefinitionTests {
    @Test func ownKeysHaveThePrefix() {
        #expect(BrokerConfigs.remoteStore.allSatisfy { $0.name.hasPrefix("martlet.remote.") })
        #expect(BrokerConfigs.balancer.allSatisfy { $0.name.hasPrefix("martlet.balance") })
        let martlet = Set(BrokerConfigs.martlet.map(\.name))
        #expect(
            martlet == [
                "martlet.admin.listener", "martlet.audit.log", "martlet.connect.enabled",
                "martlet.connect.memory.max", "martlet.durability",
                "martlet.fast.failover.ms", "martlet.flush.interval.bytes",
                "martlet.flush.interval.ms", "martlet.gateway.allowed.origins",
                "martlet.gateway.listener", "martlet.gateway.memory.max",
                "martlet.gateway.path.prefix", "martlet.gateway.read.only",
                "martlet.internal.topics", "martlet.log.format", "martlet.memory.max",
                "martlet.otlp.endpoint", "martlet.schema.compatibility.level",
                "martlet.otlp.interval.ms", "martlet.unauthenticated.connections.max",
                "martlet.dynamic.configs.ignored", "martlet.share.memory.max",
                "martlet.journal.buffer.bytes", "martlet.journal.dirs",
                "martlet.journal.max.bytes", "martlet.links.deleted.topics",
            ])
    }

    @Test func countsAreThoseOfApacheKafka() {
        #expect(TopicConfigs.all.filter { !$0.name.hasPrefix("martlet.") }.count == 37)
        #expect(TopicConfigs.all.filter { !$0.isInternal }.count == 36)
        let own =
            (BrokerConfigs.martlet + BrokerConfigs.healing + BrokerConfigs.remoteStore).count
            + BrokerConfigs.limits.count + BrokerConfigs.balancer.count
        #expect(BrokerConfigs.all.count == 381 + own + TableConfigs.node.count)
        #expect(GroupConfigs.all.filter { !$0.name.hasPrefix("martlet.") }.count == 27)
    }

    @Test func dynamicKeysAreThoseOfApacheKafka() {
        let dynamic = BrokerConfigs.all.filter {
            !$0.isReadOnly && !$0.name.hasPrefix("martlet.")
        }
        #expect(dynamic.map(\.name).sorted() == KafkaKeys.dynamic)
        let perBroker = dynamic.filter { $0.scope == .perBroker }
        #expect(perBroker.map(\.name).sorted() == KafkaKeys.perBroker)
        #expect(TopicConfigs.all.allSatisfy { $0.scope == .resource })
    }

    @Test func everyDefaultIsValidAndWrittenAsShown() throws {
        for table in [
            TopicConfigs.all, GroupConfigs.all, ClientMetricsConfigs.all, BrokerConfigs.all,
        ] {
            for definition in table {
                #expect(definition.documentation.hasSuffix("."), "\(definition.name)")
                guard let text = definition.defaultValue else { continue }
                #expect(try definition.parse(text).description == text, "\(definition.name)")
            }
        }
    }

    @Test func passwordsAreSensitive() {
        #expect(BrokerConfigs.definition("ssl.keystore.password")?.isSensitive == true)
        #expect(BrokerConfigs.definition("ssl.keystore.location")?.isSensitive == false)
        #expect(BrokerConfigs.all.filter(\.isSensitive).count == 14)
    }

    @Test func listenerPrefixResolvesToBaseKey() {
        #expect(BrokerConfigs.listenerBaseName("listener.name.in.ssl.protocol") == "ssl.protocol")
        #expect(
            BrokerConfigs.listenerBaseName("listener.name.in.plain.sasl.jaas.config")
                == "sasl.jaas.config")
        #expect(BrokerConfigs.listenerBaseName("ssl.protocol") == nil)
        #expect(BrokerConfigs.definition("listener.name.in.max.connections")?.type == .int)
        #expect(BrokerConfigs.definition("listener.name.in.nothing") == nil)
        #expect(BrokerConfigs.scope("listener.name.in.max.connections") == .clusterWide)
        #expect(BrokerConfigs.scope("listener.name.in.ssl.keystore.password") == .perBroker)
        #expect(BrokerConfigs.scope("node.id") == .readOnly)
        #expect(BrokerConfigs.scope("nothing") == nil)
    }

    @Test func synonymsAreOrderedByPrecedence() {
        let names = TopicConfigs.synonyms("retention.ms").map(\.name)
        #expect(names == ["log.retention.ms", "log.retention.minutes", "log.retention.hours"])
        #expect(
            TopicConfigs.synonyms("retention.ms").map { $0.convert(.number(2)) }
                == [.number(2), .number(120_000), .number(7_200_000)])
        #expect(TopicConfigs.synonyms("remote.storage.enable").isEmpty)
        #expect(BrokerConfigs.synonyms("log.retention.hours") == names)
        #expect(
            BrokerConfigs.synonyms("log.flush.interval.ms")
                == ["log.flush.interval.ms", "log.flush.scheduler.interval.ms"])
        #expect(
            BrokerConfigs.synonyms("log.flush.scheduler.interval.ms")
                == ["log.flush.scheduler.interval.ms"])
        for definition in TopicConfigs.all {
            for synonym in TopicConfigs.synonyms(definition.name) {
                #expect(BrokerConfigs.definition(synonym.name) != nil, "\(synonym.name)")
            }
        }
        for definition in GroupConfigs.all {
            guard let name = GroupConfigs.brokerSynonym(definition.name) else { continue }
            #expect(BrokerConfigs.definition(name) != nil, "\(name)")
        }
        #expect(GroupConfigs.brokerSynonym("share.isolation.level") == nil)
        #expect(GroupConfigs.brokerSynonym("unknown") == nil)
    }

    /// This ensures that hours and minutes fit in 64 bits when converted to milliseconds.
    @Test func keysThatCountHoursAndMinutesHave32Bits() {
        for definition in TopicConfigs.all {
            for synonym in TopicConfigs.synonyms(definition.name) where synonym.unit != .same {
                #expect(BrokerConfigs.definition(synonym.name)?.type == .int)
            }
        }
    }

    /// `ConfigSet` parses a key without knowing its resource type.
    @Test func keysWithSameNameParseAlike() {
        let tables = [
            BrokerConfigs.all, TopicConfigs.all, GroupConfigs.all, ClientMetricsConfigs.all,
        ]
        for definition in tables.joined() {
            let read = ConfigSet.definition(definition.name)
            #expect(read?.type == definition.type, "\(definition.name)")
            #expect(read?.validValues == definition.validValues, "\(definition.name)")
        }
    }
}
