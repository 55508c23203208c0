import KafkaText
import KafkaWire

/// The progress of one linked partition, as its leader holds it in memory.
package struct PartitionLinkStatus: Equatable, Sendable {
    package var partition: TopicPartition
    /// The topic's phase and revision that the leader has applied.
    package var phase: LinkedTopic.Phase
    package var revision: Int32 = 0
    package var leader: Int32 = 0
    package var leaderEpoch: Int32 = 0
    package var logStartOffset: Int64 = 0
    package var highWatermark: Int64 = 0
    /// Whether the leader has done its part of the phase, and the in-sync replicas have exactly its
    /// log. The high watermark is then the log end offset.
    package var isSettled = false
    /// The source's high watermark at the last contact; `nil` if this leader has had none.
    package var sourceEndOffset: Int64?
    /// The source's leader epoch in which a fetch last confirmed that the copy is a prefix of the
    /// source's log; `nil` while that is in doubt.
    package var sourceEpoch: Int32?
    /// The time of the last contact, in ms since 1970.
    package var contactMs: Int64?
    /// The age of the copy in ms: 0 while it has all of the source's records.
    package var lagMs: Int64 = 0
    /// A time at which the copy lacked no tombstone of the source, in ms since 1970.
    package var syncedMs: Int64?
    /// The bytes that this leader has copied.
    package var copiedBytes: Int64 = 0
    /// The reason why the partition is not copied; see `LinkFinding.Kind.stops`.
    package var problem: LinkFinding?
    /// The offsets that this leader has set aside in the current alignment.
    package var setAside: Range<Int64>?
    /// In `sealing`, the first open transactions and the highest producer ID in the log. In
    /// `syncing`, only the oldest transaction.
    package var openTransactions: [OpenLinkTransaction] = []
    package var maxProducerID: Int64?

    package init(_ partition: TopicPartition, phase: LinkedTopic.Phase) {
        self.partition = partition
        self.phase = phase
    }

    /// The number of the source's offsets that are not committed here; `nil` if it is unknown.
    package var lag: Int64? { sourceEndOffset.map { max(0, $0 - highWatermark) } }

    var value: JSONValue {
        .members([
            "topic": .string(partition.topic), "partition": .integer(partition.partition),
            "phase": .string(phase.rawValue), "revision": .integer(revision),
            "leader": .integer(leader), "leaderEpoch": .integer(leaderEpoch),
            "logStartOffset": .integer(logStartOffset), "highWatermark": .integer(highWatermark),
            "isSettled": .boolean(isSettled),
            "sourceEndOffset": sourceEndOffset.map { .integer($0) },
            "sourceEpoch": sourceEpoch.map { .integer($0) },
            "contactMs": contactMs.map { .integer($0) }, "lagMs": .integer(lagMs),
            "syncedMs": syncedMs.map { .integer($0) }, "copiedBytes": .integer(copiedBytes),
            "problem": problem?.value,
            "setAside": setAside.flatMap { .integers([$0.lowerBound, $0.upperBound]) },
            "openTransactions": .rows(openTransactions.map(\.row)),
            "maxProducerID": maxProducerID.map { .integer($0) },
        ])
    }

    init?(_ fields: JSONFields) {
        guard let topic = fields.text("topic"), let index: Int32 = fields.number("partition"),
            let phase: LinkedTopic.Phase = fields.choice("phase")
        else { return nil }
        self.init(TopicPartition(topic: topic, partition: index), phase: phase)
        revision = fields.number("revision") ?? 0
        leader = fields.number("leader") ?? 0
        leaderEpoch = fields.number("leaderEpoch") ?? 0
        logStartOffset = fields.number("logStartOffset") ?? 0
        highWatermark = fields.number("highWatermark") ?? 0
        isSettled = fields.flag("isSettled")
        sourceEndOffset = fields.number("sourceEndOffset")
        sourceEpoch = fields.number("sourceEpoch")
        contactMs = fields.number("contactMs")
        lagMs = fields.number("lagMs") ?? 0
        syncedMs = fields.number("syncedMs")
        copiedBytes = fields.number("copiedBytes") ?? 0
        problem = LinkFinding(JSONFields(value: fields["problem"]))
        let range: [Int64] = fields.numbers("setAside")
        if range.count == 2, range[0] <= range[1] { setAside = range[0]..<range[1] }
        openTransactions = fields.rows("openTransactions", width: 3).map { .init(row: $0) }
        maxProducerID = fields.number("maxProducerID")
    }
}
