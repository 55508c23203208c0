import Testing

@testable import KafkaConfig

@Suite struct DynamicChangeTests {
    /// Checks how a change to each of Apache Kafka's dynamic broker configs takes effect in
    /// Martlet.
    @Test func everyDynamicKeyIsAccountedFor() {
        let dynamic = Set(KafkaKeys.dynamic)
        let kafkas = BrokerConfigs.appliedImmediately.filter { !$0.hasPrefix("martlet.") }
        #expect(kafkas.isSubset(of: dynamic))
        #expect(kafkas.allSatisfy { BrokerConfigs.definition($0)?.keyClass == .implemented })
        #expect(BrokerConfigs.changeEffect("background.threads") == .atOnce)
        #expect(BrokerConfigs.changeEffect("node.id") == .afterRestart)
        #expect(BrokerConfigs.changeEffect("somebodys.plug.in") == .atOnce)
        #expect(BrokerConfigs.changeEffect("sasl.kerberos.service.name") == .afterRestart)
        #expect(BrokerConfigs.changeEffect("listener.name.in.max.connections") == .atOnce)
        #expect(BrokerConfigs.changeEffect("listener.name.in.num.network.threads") == .afterRestart)
    }

    private func failure(from old: ConfigSet, to new: ConfigSet) -> String? {
        func all(_ set: ConfigSet) -> KnownValues {
            var values = BrokerConfigs.defaultValues
            for name in set.names { values[name] = set.value(named: name) ?? values[name] }
            return KnownValues(values: values)
        }
        do {
            try BrokerConfigs.checkChange(from: all(old), to: all(new))
            return nil
        } catch {
            return error.description
        }
    }

    @Test(arguments: ["num.io.threads", "log.cleaner.threads", "num.replica.fetchers"])
    func threadsChangeByAFactorOfTwoAtMost(name: String) {
        for (old, new, isAllowed) in [
            (8, 16, true), (8, 17, false), (8, 4, true), (8, 3, false), (9, 4, true), (1, 1, true),
            (1, 2, true), (1, 0, false),
            // The definition of num.replica.fetchers rejects 0 before this check.
        ] where new > 0 || name != "num.replica.fetchers" {
            let failure = failure(from: [name: "\(old)"], to: [name: "\(new)"])
            #expect((failure == nil) == isAllowed, "\(old) to \(new): \(failure ?? "")")
        }
        #expect(
            failure(from: [name: "8"], to: [name: "20"])
                == "Dynamic thread count update validation failed for \(name)=20, value should not "
                + "be greater than double the current value 8")
    }

    @Test(arguments: [
        ["max.connections": "0"], ["max.connection.creation.rate": "0"],
        ["log.retention.ms": "0"], ["log.roll.ms": "0"], ["log.roll.jitter.ms": "-1"],
        ["log.cleaner.dedupe.buffer.size": "1048576"], ["max.connections.per.ip": "0"],
        ["max.connections.per.ip.overrides": "a"], ["max.connections.per.ip.overrides": "a:b"],
        ["log.cleaner.min.compaction.lag.ms": "2", "log.cleaner.max.compaction.lag.ms": "1"],
        ["log.dirs": "/a,/b", "cordoned.log.dirs": "/c"],
        ["group.consumer.assignment.interval.ms": "15001"],
        ["log.dir": "/a", "cordoned.log.dirs": "/c"],
    ])
    func rejectsConflictingValues(configs: ConfigSet) {
        #expect(failure(from: [:], to: configs) != nil)
    }

    @Test func storedInvalidCordonedDirectoryBlocksNoOtherChange() {
        let stored: ConfigSet = ["log.dir": "/a", "cordoned.log.dirs": "/c"]
        var changed = stored
        changed["max.connections"] = "5"
        #expect(failure(from: stored, to: changed) == nil)
    }

    @Test(arguments: [
        ["max.connections": "1"], ["log.retention.ms": "-1"],
        ["max.connections.per.ip": "0", "max.connections.per.ip.overrides": "a: 1"],
        ["log.dirs": "/a,/b", "cordoned.log.dirs": "/b"],
        ["log.dirs": "/a,/b", "cordoned.log.dirs": "*"],
        ["log.dir": "/a", "cordoned.log.dirs": "/a"],
    ])
    func acceptsConsistentValues(configs: ConfigSet) {
        #expect(failure(from: [:], to: configs) == nil)
    }
}
