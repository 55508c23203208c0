import KafkaText
import KafkaWire

/// The log ends of a topic that is being deleted, and the positions of its groups (ADR 84).
///
/// Each broker stores the parts that it leads. For each part, the highest leader epoch counts.
package struct DeletionReport: Equatable, Sendable {
    /// One partition of the topic.
    package struct Log: Equatable, Sendable {
        package let leaderEpoch: Int32
        /// The log start offset and the log end offset.
        package let offsets: Range<Offset>
        /// Whether the store has these records, and the leader awaits no transaction's end.
        package let isFinal: Bool

        package init(leaderEpoch: Int32, offsets: Range<Offset>, isFinal: Bool) {
            self.leaderEpoch = leaderEpoch
            self.offsets = offsets
            self.isFinal = isFinal
        }
    }

    /// A group's committed offset, or a share group's start offset.
    package struct Position: Equatable, Sendable {
        package let group: String
        package let partition: Int32
        package let offset: Offset
        package let metadata: String

        package init(group: String, partition: Int32, offset: Offset, metadata: String) {
            self.group = group
            self.partition = partition
            self.offset = offset
            self.metadata = metadata
        }
    }

    /// The positions in the topic that one coordinator has.
    package struct Coordinator: Equatable, Sendable {
        package let leaderEpoch: Int32
        package let positions: [Position]
        /// The offsets in open transactions, which the deletion drops even if they commit.
        package let pending: [Position]

        package init(leaderEpoch: Int32, positions: [Position], pending: [Position] = []) {
            self.leaderEpoch = leaderEpoch
            self.positions = positions
            self.pending = pending
        }
    }

    /// The logs by partition.
    package var logs: [Int32: Log] = [:]
    /// The coordinators by their partition of `__consumer_offsets` or `__share_group_state`.
    package var coordinators: [TopicPartition: Coordinator] = [:]
    /// The number of partitions of those two topics.
    package var coordinatorCount = 0
    /// When a broker last started its part of the deletion, in ms since 1970; `nil` if unknown.
    package var deletedMs: Int64?
    /// A committed offset of the metadata log, in the writer's generation, at which the topic
    /// existed; `nil` in the reports of earlier releases.
    package var metadataOffset: Offset?

    package init() {}

    /// Adds a report that was written later.
    package mutating func merge(_ later: DeletionReport) {
        logs.merge(later.logs) { $0.leaderEpoch > $1.leaderEpoch ? $0 : $1 }
        coordinators.merge(later.coordinators) { $0.leaderEpoch > $1.leaderEpoch ? $0 : $1 }
        coordinatorCount = max(coordinatorCount, later.coordinatorCount)
        deletedMs = [deletedMs, later.deletedMs].compactMap { $0 }.max()
        metadataOffset = later.metadataOffset ?? metadataOffset
    }

    /// Returns reports that merge into this one, and whose positions have at most `maxBytes` each
    /// unless they are one coordinator's. The last has the logs, so it vouches for the others.
    package func parts(maxBytes: Int = StoredJSON.maxBytes / 4) -> [DeletionReport] {
        var empty = DeletionReport()
        empty.coordinatorCount = coordinatorCount
        empty.deletedMs = deletedMs
        empty.metadataOffset = metadataOffset
        var parts = [empty]
        var bytes = 0
        for (name, coordinator) in coordinators.sorted(by: { $0.key < $1.key }) {
            let size = (coordinator.positions + coordinator.pending).reduce(0) { $0 + $1.size }
            if bytes > 0, bytes + size > maxBytes {
                parts.append(empty)
                bytes = 0
            }
            parts[parts.count - 1].coordinators[name] = coordinator
            bytes += size
        }
        parts[parts.count - 1].logs = logs
        return parts
    }

    // MARK: Keys

    /// Returns the prefix of a topic's reports. They are removed with its catalogs.
    package static func prefix(of topicID: KafkaUUID) -> String {
        BucketLayout.catalogsPrefix(topicID: topicID) + "deletion/"
    }

    /// Returns the prefix of the reports of one generation. A restore or a rollback can revive a
    /// topic, and the reports of earlier generations are then out of date.
    static func prefix(of topicID: KafkaUUID, generation: Int32) -> String {
        prefix(of: topicID) + "\(generation)".zeroPadded(to: 10) + "-"
    }

    /// Returns the key of a report. A broker's later reports have greater keys.
    package static func key(
        of topicID: KafkaUUID, generation: Int32, brokerEpoch: Int64, sequence: Int64
    ) -> String {
        prefix(of: topicID, generation: generation) + "\(brokerEpoch)".zeroPadded(to: 19) + "-"
            + "\(sequence)".zeroPadded(to: 12)
    }

    // MARK: Coding

    /// Returns the object's content.
    ///
    /// - Throws: `rejected` if it would be larger than `limit`.
    package func encoded(limit: Int = StoredJSON.maxBytes) throws(StoreError) -> [UInt8] {
        let logs = logs.sorted { $0.key < $1.key }.map { partition, log -> JSONValue in
            [
                "partition": .integer(partition), "leaderEpoch": .integer(log.leaderEpoch),
                "start": .integer(log.offsets.lowerBound.rawValue),
                "end": .integer(log.offsets.upperBound.rawValue), "isFinal": .boolean(log.isFinal),
            ]
        }
        let coordinators = coordinators.sorted { $0.key < $1.key }.map { name, one -> JSONValue in
            var members: [(String, JSONValue)] = [
                ("topic", .string(name.topic)), ("partition", .integer(name.partition)),
                ("leaderEpoch", .integer(one.leaderEpoch)),
                ("positions", .array(one.positions.map(\.json))),
            ]
            if !one.pending.isEmpty { members.append(("pending", .array(one.pending.map(\.json)))) }
            return .object(JSONObject(members))
        }
        var members: [(String, JSONValue)] = [
            ("logs", .array(logs)), ("coordinators", .array(coordinators)),
            ("coordinatorCount", .integer(coordinatorCount)),
        ]
        if let deletedMs { members.append(("deletedMs", .integer(deletedMs))) }
        if let metadataOffset {
            members.append(("metadataOffset", .integer(metadataOffset.rawValue)))
        }
        let bytes = StoredJSON.encode(members)
        guard bytes.count <= limit else {
            throw StoreError(
                .rejected,
                "the offsets of its groups have \(bytes.count) bytes, but the limit is \(limit); "
                    + "delete the groups that are no longer used")
        }
        return bytes
    }

    /// Parses the object with this key.
    ///
    /// - Throws: `corrupt` if it is malformed, `rejected` if its format version is unknown.
    package init(decoding bytes: [UInt8], key: String) throws(StoreError) {
        let root = try StoredJSON(decoding: bytes, key: key)
        coordinatorCount = try root.integer("coordinatorCount")
        deletedMs = root.value["deletedMs"]?.int64
        metadataOffset = root.value["metadataOffset"]?.int64.map { Offset($0) }
        for log in try root.objects("logs") {
            let start = Offset(try log.integer("start") as Int64)
            let end = Offset(try log.integer("end") as Int64)
            guard .zero <= start, start <= end else { throw log.invalid("start") }
            logs[try log.integer("partition")] = Log(
                leaderEpoch: try log.integer("leaderEpoch"), offsets: start..<end,
                isFinal: log.value["isFinal"]?.boolean == true)
        }
        for one in try root.objects("coordinators") {
            let name = TopicPartition(
                topic: try one.string("topic"), partition: try one.integer("partition"))
            let pending = one.value["pending"] == nil ? [] : try one.objects("pending")
            coordinators[name] = Coordinator(
                leaderEpoch: try one.integer("leaderEpoch"),
                positions: try one.objects("positions").map(Position.init),
                pending: try pending.map(Position.init))
        }
    }
}

extension DeletionReport.Position {
    /// The size of the names and numbers of a position's members, in bytes.
    private static let overhead = 80

    /// The approximate size of `json`, in bytes.
    fileprivate var size: Int { Self.overhead + group.utf8.count + metadata.utf8.count }

    fileprivate var json: JSONValue {
        [
            "group": .string(group), "partition": .integer(partition),
            "offset": .integer(offset.rawValue), "metadata": .string(metadata),
        ]
    }

    fileprivate init(_ json: StoredJSON) throws(StoreError) {
        self.init(
            group: try json.string("group"), partition: try json.integer("partition"),
            offset: Offset(try json.integer("offset") as Int64),
            metadata: try json.string("metadata"))
    }
}

extension StoreClient {
    /// Reads and merges the reports of a topic's last deletion. The result lacks the parts of a
    /// damaged report.
    ///
    /// - Parameter generation: The earliest generation whose reports count.
    package func loadDeletionReport(
        of topicID: KafkaUUID, since generation: Int32, then: @escaping Then<DeletionReport>
    ) {
        let first = DeletionReport.prefix(of: topicID, generation: generation)
        list(DeletionReport.prefix(of: topicID)) { result in
            result.continuing(then) { listing in
                let keys = listing.map(\.key).filter { $0 >= first }.sorted()
                let newest = String(keys.last?.prefix(first.count) ?? "")
                var merged = DeletionReport()
                inParallel(keys.filter { $0.hasPrefix(newest) }, limit: 1) { key, done in
                    loadDeletionReport(key) { done($0.map { merged.merge($0) }) }
                } then: { result in
                    then(result.map { merged })
                }
            }
        }
    }

    /// Reads the reports of a deleted topic that are not older than its catalogs.
    package func loadDeletionReport(
        of topic: StoreSurvey.Topic, then: @escaping Then<DeletionReport>
    ) {
        let written = topic.partitions.values.compactMap { $0.catalog?.version.generation }
        loadDeletionReport(of: topic.id, since: written.max() ?? 0, then: then)
    }

    /// Reads one report. A damaged one is returned as empty.
    func loadDeletionReport(_ key: String, then: @escaping Then<DeletionReport>) {
        get(key) { result in
            let parse: @Sendable () -> Result<DeletionReport, StoreError> = {
                let parsed = result.tryMap { bytes throws(StoreError) in
                    try DeletionReport(decoding: bytes, key: key)
                }
                guard case .failure(let error) = parsed, error.kind == .corrupt else {
                    return parsed
                }
                return .success(DeletionReport())
            }
            scheduler.inBackground(parse, then: then)
        }
    }
}
