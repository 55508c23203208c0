import ConnectWorkerCore
import KafkaWire
import MartletClient

/// Finds out whether a mirror's task has copied all records, as an operator must know before
/// moving the producers.
actor MirrorProgress {
    /// The time between comparisons with the source's end offsets, while the task is idle.
    private static let interval = Duration.seconds(2)

    private let task: TaskContext
    private let copies: PartitionCopies
    private let source: Admin
    /// The consumer's positions after its last poll; nil if that returned records.
    private var idlePositions: [TopicPartition: Int64]?

    init(_ task: TaskContext, _ copies: PartitionCopies, source: Admin) {
        self.task = task
        self.copies = copies
        self.source = source
    }

    /// Records the outcome of a poll.
    func polled(idleAt positions: [TopicPartition: Int64]?) {
        if positions == nil, idlePositions != nil { task.showCaughtUp(false) }
        idlePositions = positions
    }

    /// Updates the task's metric until the current task is cancelled.
    func run() async {
        idlePositions = nil
        task.showCaughtUp(false)
        while case .success = await result({ try await Task.sleep(for: Self.interval) }) {
            guard idlePositions != nil else { continue }
            let latest = Dictionary(
                uniqueKeysWithValues: copies.partitions.map { ($0, OffsetSpec.latest) })
            // The reader reports an unavailable source. Here it means that records may be left.
            let ends = try? await source.listOffsets(latest)
            task.showCaughtUp(copies.partitions.allSatisfy { hasCopied($0, upTo: ends?[$0]) })
        }
        task.showCaughtUp(false)
    }

    /// - Parameter end: the high watermark, which an open transaction keeps the reader from.
    private func hasCopied(
        _ partition: TopicPartition, upTo end: Result<FoundOffset, ClientError>?
    ) -> Bool {
        guard case .success(let end)? = end, let position = idlePositions?[partition] else {
            return false
        }
        return position >= end.offset?.rawValue ?? .max
            && copies.update(partition) { $0.isReading && !$0.hasRecordsInFlight } == true
    }
}
