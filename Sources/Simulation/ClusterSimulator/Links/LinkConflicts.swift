import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The incidents of a `--links` world in which a topic has other records in each cluster.
extension LinkSimulation {
    /// Deletes a topic that was created after the link, and often creates it again. The operator
    /// then keeps the copy by a failover, or deletes it.
    func recreateTopic() throws {
        let key = PartitionKey(topic: "brief", partition: 0)
        let group = "brief-reader"
        func position() throws -> Int64 {
            try admin.offset(of: group, in: key, at: b).committedOffset
        }
        try admin.create(key.topic, at: a)
        try admin.write([[1], [2]], to: key, at: a)
        try admin.commit(1, of: group, in: key, at: a)
        try admin.expect("B does not copy a new topic", everyMs: 200) {
            try b.end(of: key) >= 2 && position() == 1
        }
        try admin.delete(key.topic, at: a)
        let isRecreated = draws.chance(60)
        if isRecreated {
            try admin.create(key.topic, at: a)
            for _ in 0..<3 { try admin.write([[3], [3]], to: key, at: a) }
            try admin.commit(5, of: group, in: key, at: a)
        }
        try admin.awaitFinding(isRecreated ? .recreated : .deleted, at: b)
        try admin.run(ms: 0...1500)
        if isRecreated, draws.chance(40) {
            try admin.delete(key.topic, at: b)
            try adopt(key)
            return try admin.expect("B does not copy the new topic's offset", everyMs: 200) {
                try position() > 1
            }
        }
        try admin.command(.failover, [key.topic], at: b)
        try awaitPhase(.promoted, of: [key.topic], at: b)
        b.abandoned.append(key.topic)
        let values = b.logs[key]?.batches.flatMap(\.records).map(\.value) ?? []
        try require(!values.contains([3]), "B has copied records of another topic")
        let offset = try position()
        try require(offset == 1, "\(group) is at \(offset) of the deleted topic instead of 1")
    }

    /// Creates a topic at A whose name B already uses. The operator may then delete B's.
    func createClashingTopic() throws {
        let key = PartitionKey(topic: "taken", partition: 0)
        for site in [b, a] { try admin.create(key.topic, at: site) }
        try admin.write([[1]], to: key, at: a)
        let isResolved = draws.chance(30)
        // A promotion examines the source again, but a failover relies on the stored items.
        guard isResolved || plan.has(.failover) else { return }
        try audit.expect("the clash is not stored", at: b) {
            b.verdict.open.items.contains(.topic(key.topic))
        }
        guard isResolved else { return }
        try admin.delete(key.topic, at: b)
        try adopt(key)
        try audit.expect("the clash is not withdrawn", at: b) {
            !b.verdict.open.items.contains(.topic(key.topic))
        }
    }

    /// Waits until B copies A's topic in place of one that was deleted.
    private func adopt(_ key: PartitionKey) throws {
        try audit.expect("\(key.topic) is not copied", at: b) {
            b.states[key.topic]?.sourceTopicID == a.image.topics[key.topic]?.id
                && b.logs[key]?.topicID == b.image.topics[key.topic]?.id
        }
        topics.append(key.topic)
    }

    /// Deletes records at A that B's throttled first copy has yet to reach. It must continue after
    /// them, and report exactly the offsets that it lacks.
    func overtakeFirstCopy() throws {
        let key = LinkPlan.events
        try admin.expect("B copies nothing") { b.logs[key]?.batches.isEmpty == false }
        let start = try admin.write([[0]], to: key, at: a)
        try deleteRecords(before: start)
        liftThrottle(of: b)
        try audit.expect("the copy does not continue at \(start)", at: b) { b.end(of: key) > start }
        let copied = b.logs[key]?.batches.last { $0.header.lastOffset.rawValue < start }
        let lacking = (copied?.header.nextOffset.rawValue ?? 0)..<start
        let reported = b.reports[key.topic]?.expired.map { $0.start..<$0.end } ?? []
        try require(
            reported == (lacking.isEmpty ? [] : [lacking]),
            "B has skipped the offsets \(lacking), and reports \(reported)")
        if !lacking.isEmpty { b.counts.count(.skippedRange) }
        b.logs[key]?.batches.removeAll { $0.header.lastOffset.rawValue < start }
    }
}
