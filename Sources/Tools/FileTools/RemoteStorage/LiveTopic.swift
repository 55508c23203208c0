import KafkaWire
import MartletClient
import RemoteLog
import ToolSupport

/// The offsets that a topic has in the running cluster.
struct LiveTopic {
    /// The part of a topic that a restore would select if the store had it.
    struct Tail {
        /// The offsets that are not uploaded, by partition.
        var missing: [Int32: Range<Offset>] = [:]
        /// The partitions whose leader did not report its offsets.
        var unknown: [Int32] = []
        /// The first offset after a cut that is not uploaded, by partition.
        var unsearched: [Int32: Offset] = [:]
    }

    let id: KafkaUUID
    private let cluster: AdminSession
    private let partitionCount: Int
    /// The partitions that have a leader.
    private let available: [TopicPartition]
    /// The offsets of the partitions whose leader has reported them.
    private var offsets: [Int32: Range<Offset>] = [:]

    /// Returns `nil` if the cluster does not describe a topic with this name. Throws if the
    /// caller may not describe it.
    init?(_ name: String, _ cluster: AdminSession) throws {
        let described = try cluster.call { try await $0.describeTopics([name]) }
        if case .failure(let error)? = described[name],
            error.kafkaError == .topicAuthorizationFailed
        {
            throw Failure(
                "The end of topic \(name) cannot be read without the DESCRIBE permission on it.",
                remedy: "Grant that permission, and repeat the restore.")
        }
        guard case .success(let topic)? = described[name] else { return nil }
        self.cluster = cluster
        id = topic.id
        partitionCount = topic.partitions.count
        available = topic.partitions.filter { $0.leader != nil }
            .map { TopicPartition(topic: name, partition: $0.partition) }
        let starts = try find(.earliest)
        for (partition, end) in try find(.latest) {
            offsets[partition] = starts[partition].map { min($0, end)..<end }
        }
    }

    /// The number of offsets, which is at least that of the records; `nil` if it is unknown.
    var offsetCount: Int64? {
        guard offsets.count == partitionCount else { return nil }
        return offsets.values.reduce(Int64(0)) { $0 + ($1.upperBound - $1.lowerBound) }
    }

    /// Compares a planned restore with its source, if the cluster had that during the survey.
    ///
    /// - Parameter untilMs: The latest timestamp to restore, in ms since 1970.
    static func tail(
        of restore: TopicRestore, untilMs: Int64, _ cluster: AdminSession
    ) throws -> Tail {
        guard restore.source.isLive, let name = restore.source.name else { return Tail() }
        guard let live = try Self(name, cluster), live.id == restore.source.id else {
            return Tail(unknown: restore.partitions.map(\.partition))
        }
        let cuts = untilMs == .max ? [:] : try live.find(.timestamp(max(0, untilMs + 1)))
        var tail = Tail()
        for index in 0..<live.partitionCount {
            let partition = Int32(index)
            let selection = index < restore.partitions.count ? restore.partitions[index] : nil
            let isCut = selection?.isCut == true
            guard let offsets = live.offsets[partition] else {
                if !isCut { tail.unknown.append(partition) }
                continue
            }
            let start = max(selection?.source?.endOffset ?? .zero, offsets.lowerBound)
            let end = min(cuts[partition] ?? offsets.upperBound, offsets.upperBound)
            if !isCut, start < end {
                tail.missing[partition] = start..<end
            } else if start < offsets.upperBound {
                tail.unsearched[partition] = start
            }
        }
        return tail
    }

    /// Returns the offsets that the leaders find.
    private func find(_ spec: OffsetSpec) throws -> [Int32: Offset] {
        let specs = Dictionary(uniqueKeysWithValues: available.map { ($0, spec) })
        var found: [Int32: Offset] = [:]
        for (name, result) in try cluster.call({ try await $0.listOffsets(specs) }) {
            if case .success(let one) = result { found[name.partition] = one.offset }
        }
        return found
    }
}
