import KafkaWire
import Testing

@testable import ClusterFile

/// Returns the plan that prunes everything, and its losses. Each broker has the file `files[id]`.
private func review(
    _ before: String, _ after: String, files: [[String: String]] = [[:]], hidesTopics: Bool = false,
    isOffline: Bool = false, hasStoppedBroker: Bool = false
) throws -> (plan: ClusterPlan, losses: [RecordLoss]) {
    var current = try spec(before)
    for index in current.resources.indices {
        current.resources[index].isOffline = isOffline
        current.resources[index].hasOfflineReplicas = hasStoppedBroker
    }
    func configs(_ owner: ClusterSpec.Owner) -> [String: String] {
        current.resources.first { $0.owner == owner }?.configs.compactMapValues(\.value) ?? [:]
    }
    let brokers = files.enumerated().map { id, file in
        var broker = BrokerLayers(id: Int32(id))
        broker.file = file
        broker.own = configs(.broker(broker.id))
        broker.shared = configs(.broker(nil))
        return broker
    }
    var plan = try plan(current, after) { $0.pruning = [.topics, .configs] }
    let losses = plan.minimizeLosses(
        RetentionReview(resources: current.resources, brokers: brokers, hidesTopics: hidesTopics))
    return (plan, losses)
}

private func file(_ topic: String, default shared: String = "", name: String = "t") -> String {
    "{topics: [{name: \(name), configs: {\(topic)}}], "
        + "brokers: [{id: default, configs: {\(shared)}}]}"
}

private let compact = "cleanup.policy: compact, "
private let tiered = "remote.storage.enable: true, "
private let small = "retention.bytes: 100, "
private let table = "martlet.table.mode: append, "

@Suite struct RetentionReviewTests {
    @Test(arguments: [
        ("", "retention.ms: 1", "retention.ms"), ("retention.ms: -1", "", "retention.ms"),
        ("", "retention.bytes: 1", "retention.bytes"), ("", compact, "cleanup.policy"),
        (compact, "", "cleanup.policy"), ("cleanup.policy: []", "", "cleanup.policy"),
        ("\(compact)min.compaction.lag.ms: 9", compact, "min.compaction.lag.ms"),
        (compact, "\(compact)max.compaction.lag.ms: 9", "max.compaction.lag.ms"),
        (compact, "\(compact)delete.retention.ms: 9", "delete.retention.ms"),
        ("\(compact)min.cleanable.dirty.ratio: 1", compact, "min.cleanable.dirty.ratio"),
        (compact, "\(compact)segment.ms: 9", "segment.ms"), (tiered, "", "remote.storage.enable"),
        (
            tiered, "\(tiered)remote.log.copy.disable: true, local.retention.ms: 9",
            "local.retention.ms"
        ),
        (table, "", "martlet.table.mode"),
        (compact, "\(compact)segment.index.bytes: 99", "segment.index.bytes"),
        (compact, "\(compact)index.interval.bytes: 9", "index.interval.bytes"),
        (compact, "\(compact)internal.segment.bytes: 99", "internal.segment.bytes"),
        (small, "\(small)segment.ms: 9", "segment.ms"),
        (small, "\(small)\(tiered)", "remote.storage.enable"),
        (table, "\(table)martlet.table.retention.wait.ms: 0", "martlet.table.retention.wait.ms"),
        (table, "\(table)martlet.table.request: a", "martlet.table.request"),
    ])
    func aTopicLoses(before: String, after: String, key: String) throws {
        let losses = try review(file(before), file(after)).losses
        #expect(losses.count == 1 && losses[0].reason.contains("its \(key) would"), "\(losses)")
    }

    @Test(arguments: [
        ("retention.ms: 1", "retention.ms: 2"), ("retention.ms: 1", ""), ("retention.bytes: 1", ""),
        (compact, "\(compact)retention.ms: 1"), ("cleanup.policy: [compact, delete]", compact),
        ("", "cleanup.policy: []"), (compact, "\(compact)index.interval.bytes: 2048"),
        ("", "segment.ms: 1, delete.retention.ms: 0"),
        ("", "\(tiered)local.retention.ms: 1"), (tiered, "\(tiered)remote.log.copy.disable: true"),
        ("\(table)retention.ms: -1", "retention.ms: -1"), ("", table),
        ("", "unclean.leader.election.enable: true"), ("\(table)martlet.table.request: a", table),
    ])
    func aTopicKeepsItsRecords(before: String, after: String) throws {
        #expect(try review(file(before), file(after)).losses.isEmpty)
    }

    @Test func defaultsCountForTheTopicsThatInheritThem() throws {
        func names(_ topic: String, _ before: String, _ after: String, name: String = "t") throws
            -> [String]
        {
            try review(
                file(topic, default: before, name: name), file(topic, default: after, name: name)
            ).losses.map(\.name)
        }
        #expect(try names("", "", "log.retention.ms: 1") == ["t"])
        #expect(try names("retention.ms: 5", "", "log.retention.ms: 1") == [])
        #expect(try names(compact, "log.cleaner.min.compaction.lag.ms: 9", "") == ["t"])
        #expect(try names(compact, "", "martlet.tombstone.grace.ms: 1000") == ["t"])
        #expect(try names(tiered, "", "martlet.remote.resume.enable: false") == ["t"])
        #expect(try names(compact, "", "log.roll.ms: 1", name: "__consumer_offsets") == [])
        let grace = "martlet.remote.deleted.topic.retention.ms"
        #expect(try names("", "\(grace): 9", "\(grace): 1") == [grace])
        #expect(try names("", "\(grace): 1", "\(grace): 9") == [])
    }

    @Test func everyBrokerCounts() throws {
        let hour = file("retention.ms: 3600000")
        #expect(
            try review(hour, file(""), files: [["log.retention.hours": "1"], [:]]).losses.isEmpty)
        #expect(
            try review(hour, file(""), files: [[:], ["log.retention.minutes": "59"]]).losses.count
                == 1)
    }

    @Test func aRemovalMayRevealTheDefaultOfAStoppedBroker() throws {
        func loses(_ before: String, _ after: String) throws -> Bool {
            try !review(before, after, hasStoppedBroker: true).losses.isEmpty
        }
        let long = "log.retention.ms: -1"
        let lag = "log.cleaner.min.compaction.lag.ms: 0"
        #expect(try loses(file("retention.ms: 1", default: long), file("", default: long)))
        #expect(try !loses(file("retention.ms: 1"), file("retention.ms: 2")))
        #expect(try !loses(file(""), file("retention.ms: -1", default: long)))
        #expect(try !loses(file(compact), file(compact, default: lag)))
        let ratio = "log.cleaner.min.cleanable.ratio: 0.5"
        #expect(try loses(file(compact, default: ratio), file(compact)))
    }

    @Test func aLiveBrokersOverrideDoesNotProtectAStoppedOne() throws {
        let own = "{id: 0, configs: {log.retention.ms: -1}}"
        let before = "{topics: [{name: t}], brokers: [\(own)]}"
        let after =
            "{topics: [{name: t}], brokers: [\(own), {id: default, configs: {log.retention.ms: 9}}]}"
        #expect(try review(before, after).losses.isEmpty)
        #expect(try review(before, after, hasStoppedBroker: true).losses.map(\.name) == ["t"])
    }

    @Test func anOfflinePartitionMayKeepMoreThanTheLiveBrokers() throws {
        func loses(_ topic: String, _ shared: String) throws -> Bool {
            try !review(
                file(""), file(topic, default: shared), files: [["log.retention.ms": "2"]],
                isOffline: true, hasStoppedBroker: true
            ).losses.isEmpty
        }
        #expect(try loses("retention.ms: 3", ""))
        #expect(try loses("", "log.retention.ms: 3"))
        #expect(try !loses("retention.ms: -1", ""))
    }

    @Test func whatTheUserCannotReadCountsAsALoss() throws {
        let unread = try review(file("retention.ms: 1"), file(""), files: []).losses
        #expect(unread.first?.reason.contains("a default that this user cannot read") == true)
        #expect(
            try review(file("retention.ms: 1"), file("retention.ms: 2"), files: []).losses.isEmpty)
        let own = "retention.ms: 5"
        for (value, names) in [("1", ["log.retention.ms"]), ("-1", [])] {
            let after = file(own, default: "log.retention.ms: \(value)")
            #expect(try review(file(own), after, hidesTopics: true).losses.map(\.name) == names)
        }
    }

    @Test func anUncleanElectionLosesRecordsOfAnOfflinePartition() throws {
        let after = file("unclean.leader.election.enable: true")
        #expect(try review(file(""), after, isOffline: true).losses.map(\.needsRecords) == [false])
    }

    @Test func anOverrideIsSetBeforeTheDefaultFalls() throws {
        let (plan, losses) = try review(
            file(""), file("retention.ms: -1", default: "log.retention.ms: 1"))
        #expect(losses.isEmpty && plan.changes.map(\.subject) == ["topic t", "broker default"])
    }

    @Test func aReasonHasNoSecret() throws {
        let losses = try review(file(""), file("retention.ms: 1, segment.ms: '${env:A}'")).losses
        #expect(
            losses.map(\.reason) == [
                "The topic t may lose records, because its retention.ms would change."
            ])
    }

    /// Compares the review with a model in which configs decide about single records.
    @Test func aPlanHasLossesExactlyIfAStepFreesARecord() throws {
        var refused = 0
        for seed in 0..<UInt64(2_000) {
            var random = SplitMix64(seed: seed)
            let files = (0..<2).map { _ in Model.configs(isBroker: true, &random) }
            var model = Model(files: files, &random)
            let (plan, losses) = try review(
                model.yaml, Model(files: files, &random).yaml, files: files)
            let kept = model.keptRecords
            var loses = false
            for case .configure(let owner, let updates) in plan.changes.map(\.action) {
                for (key, setting) in updates { model.configs[owner]?[key] = setting?.value }
                loses = loses || !model.keptRecords.isSuperset(of: kept)
            }
            try #require(loses == !losses.isEmpty, "seed \(seed): \(lines(plan)) \(losses)")
            if loses { refused += 1 }
        }
        #expect((200...1_800).contains(refused))
    }
}

/// A topic on two brokers.
private struct Model {
    static let keys = [
        (topic: "retention.ms", broker: "log.retention.ms", values: ["604800000", "10", "-1"]),
        ("retention.bytes", "log.retention.bytes", ["-1", "10", "1000"]),
        ("cleanup.policy", "log.cleanup.policy", ["delete", "compact", "compact,delete"]),
        ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", ["0", "10", "1000"]),
    ]
    static let owners: [ClusterSpec.Owner] = [.broker(nil), .broker(0), .broker(1), .topic("t")]

    let files: [[String: String]]
    var configs: [ClusterSpec.Owner: [String: String]] = [:]

    init(files: [[String: String]], _ random: inout SplitMix64) {
        self.files = files
        for owner in Self.owners {
            configs[owner] = Self.configs(isBroker: owner.section == .brokers, &random)
        }
    }

    static func configs(isBroker: Bool, _ random: inout SplitMix64) -> [String: String] {
        var configs: [String: String] = [:]
        for (topic, broker, values) in keys where Int.random(in: 0..<4, using: &random) == 0 {
            configs[isBroker ? broker : topic] = values.randomElement(using: &random)
        }
        return configs
    }

    var yaml: String {
        let items = Self.owners.map { owner in
            let pairs = (configs[owner] ?? [:]).map { "\($0): '\($1)'" }.joined(separator: ", ")
            return "{\(owner.fields[0].key): \(owner.fields[0].value), configs: {\(pairs)}}"
        }
        return "{brokers: [\(items.dropLast().joined(separator: ", "))], topics: [\(items[3])]}"
    }

    /// The records that each broker keeps, out of some that are old, far back or superseded.
    var keptRecords: Set<String> {
        var kept: Set<String> = []
        for (id, file) in files.enumerated() {
            let layers = [configs[.broker(Int32(id))], configs[.broker(nil)], file]
            let values = Self.keys.map { topic, broker, values in
                configs[.topic("t")]?[topic] ?? layers.compactMap { $0?[broker] }.first ?? values[0]
            }
            for amount in [-1, 5, 500, 5_000, 1_000_000_000] {
                func exceeds(_ key: Int) -> Bool {
                    Int(values[key]).map { $0 >= 0 && amount > $0 } == true
                }
                let deletes = values[2].contains("delete")
                if !deletes || !exceeds(0) { kept.insert("\(id): \(amount) ms old") }
                if !deletes || !exceeds(1) { kept.insert("\(id): \(amount) bytes back") }
                if !values[2].contains("compact") || !exceeds(3) {
                    kept.insert("\(id): superseded, \(amount) ms old")
                }
            }
        }
        return kept
    }
}
