import KafkaText
import KafkaWire

/// The state of a topic that a link copies or has copied: the value of `martlet.link.state`.
package struct LinkedTopic: Equatable, Sendable {
    /// The step that the topic has reached. ADR 66 lists the transitions.
    package enum Phase: String, CaseIterable, Sendable {
        /// The leaders remove the records that the source lacks, and copy nothing.
        case aligning
        case copying
        /// A promotion waits until the source has stopped growing and everything is copied.
        case draining
        /// The coordinators copy the groups' offsets for the last time.
        case syncing
        /// A failover was requested.
        case stopping
        /// The leader epochs are raised, and the replicas agree on the end of the copy.
        case sealing
        /// The leaders abort open transactions, and the coordinators clamp the groups' offsets.
        case finishing
        /// The topic is writable.
        case promoted

        /// Whether records, configs and offsets are copied.
        package var copies: Bool { self == .copying || self == .draining || self == .syncing }
        /// Whether a promotion is pending, and can still be canceled.
        package var awaitsSource: Bool { self == .draining || self == .syncing }
        /// Whether the logs hold only the source's leader epochs.
        package var isCopy: Bool { copies || self == .aligning || self == .stopping }
    }

    /// The records that `aligning` may remove.
    package enum Alignment: String, Sendable {
        /// Those from the point of divergence, or all if the source has expired the next one.
        case truncate
        /// All of them.
        case recopy
        /// None. The link releases the topic unless it is empty.
        case requireEmpty
    }

    package var link: String
    package var linkID: KafkaUUID
    package var phase: Phase
    /// Incremented with each change of `phase`.
    package var revision: Int32 = 0
    package var sourceClusterID: String
    /// Zero if the source has no topic IDs.
    package var sourceTopicID: KafkaUUID
    /// The number of links between the original topic and this one.
    package var generation: Int32 = 1
    /// A time at which no partition lacked a tombstone of the source, in ms since 1970. From
    /// `sealing` on, it is the time of the promotion.
    package var syncedMs: Int64 = 0
    /// The offset at which each partition's copy starts; empty for the earliest offsets.
    package var startOffsets: [Int64] = []
    package var alignment: Alignment?
    /// The partitions that `aligning` applies to; empty for all.
    package var alignedPartitions: [Int32] = []
    /// Whether the last `recopy` moves the groups back to the start of the new copy.
    package var rewindsGroups = false
    /// The number of partitions at the promotion. Later ones share no records with the source.
    package var sharedPartitions: Int32?
    /// In `syncing`, the sum of the source's end offsets.
    package var drainedEnds: Int64?
    /// Whether the promotion is a failover.
    package var isForced = false
    /// In `finishing`, the state of lower producer IDs is cleared, because this cluster has
    /// allocated them too.
    package var producerIDLimit: Int64 = 0
    /// The overrides of retention and compaction that the link has set. Others are a user's.
    package var copiedRetention: [String: String] = [:]
    /// The configs that the link would copy if the source had them.
    package var absentConfigs: [String] = []

    package init(
        link: String, linkID: KafkaUUID, phase: Phase, sourceClusterID: String,
        sourceTopicID: KafkaUUID
    ) {
        self.link = link
        self.linkID = linkID
        self.phase = phase
        self.sourceClusterID = sourceClusterID
        self.sourceTopicID = sourceTopicID
    }

    /// Whether the offsets beyond the log's end will belong to other records than before.
    package var needsClamp: Bool {
        let isCut = alignment == .truncate || alignment == .recopy && rewindsGroups
        return phase == .finishing || phase == .aligning && isCut
    }

    /// Returns the offset at which a partition's copy starts, unless the source starts later.
    package func startOffset(of partition: Int32) -> Int64 {
        startOffsets.indices.contains(Int(partition)) ? startOffsets[Int(partition)] : 0
    }

    /// Returns the records that a partition may lose now; `nil` if it must keep all.
    package func alignment(of partition: Int32) -> Alignment? {
        guard phase == .aligning, alignedPartitions.isEmpty || alignedPartitions.contains(partition)
        else { return nil }
        return partition >= sharedPartitions ?? .max ? .recopy : alignment
    }

    /// The state as a JSON object whose members are named like the properties.
    package var json: String {
        let retention = copiedRetention.sorted { $0.key < $1.key }.map {
            ($0, JSONValue.string($1))
        }
        return JSONValue.members([
            "link": .string(link), "linkID": .string("\(linkID)"), "phase": .string(phase.rawValue),
            "revision": .integer(revision), "sourceClusterID": .string(sourceClusterID),
            "sourceTopicID": .string("\(sourceTopicID)"), "generation": .integer(generation),
            "syncedMs": .integer(syncedMs), "startOffsets": .integers(startOffsets),
            "alignment": alignment.map { .string($0.rawValue) },
            "alignedPartitions": .integers(alignedPartitions),
            "rewindsGroups": rewindsGroups ? .boolean(true) : nil,
            "sharedPartitions": sharedPartitions.map { .integer($0) },
            "drainedEnds": drainedEnds.map { .integer($0) }, "isForced": .boolean(isForced),
            "producerIDLimit": .integer(producerIDLimit),
            "copiedRetention": retention.isEmpty ? nil : .object(JSONObject(retention)),
            "absentConfigs": absentConfigs.isEmpty
                ? nil : .array(absentConfigs.map(JSONValue.string)),
        ]).description
    }

    /// Parses `json`. Returns `nil` if the link, the phase or the source is missing.
    package init?(json: String) {
        guard let fields = JSONFields(json), let link = fields.text("link"),
            let linkID = fields.id("linkID"), let phase: Phase = fields.choice("phase"),
            let cluster = fields.text("sourceClusterID"), let topic = fields.id("sourceTopicID")
        else { return nil }
        self.init(
            link: link, linkID: linkID, phase: phase, sourceClusterID: cluster, sourceTopicID: topic
        )
        revision = fields.number("revision") ?? 0
        generation = fields.number("generation") ?? 1
        syncedMs = fields.number("syncedMs") ?? 0
        startOffsets = fields.numbers("startOffsets")
        alignment = fields.choice("alignment")
        alignedPartitions = fields.numbers("alignedPartitions")
        rewindsGroups = fields.flag("rewindsGroups")
        sharedPartitions = fields.number("sharedPartitions")
        drainedEnds = fields.number("drainedEnds")
        isForced = fields.flag("isForced")
        producerIDLimit = fields.number("producerIDLimit") ?? 0
        for member in fields["copiedRetention"]?.object?.members ?? [] {
            copiedRetention[member.name] = member.value.string
        }
        absentConfigs = fields.texts("absentConfigs")
    }
}
