import BrokerMetrics
import ClusterController
import KafkaWire
import MetadataQuorum

/// Decides when to take a snapshot of the committed metadata, and has it written.
final class MetadataSnapshots {
    /// The backoff after a failed write, in ms.
    private static let retryMs: Int64 = 60_000
    /// The minimum time between two repairs, in ms.
    private static let repairIntervalMs: Int64 = 2000

    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    /// The time of the last snapshot, or of the node's start, in monotonic ms.
    private var lastSnapshotMs: Int64
    /// No snapshot is written before this instant, in monotonic ms.
    private var nextAttempt = Int64.min
    private var nextRepair = Int64.min
    private(set) var isWriting = false
    /// Whether the snapshot that is being written replaces damaged files.
    private var isRepairing = false
    /// A snapshot of up to this many entries is written synchronously (15 ms). A larger one is
    /// written on an I/O thread, because elections and heartbeats cannot wait for seconds.
    var maxInlineEntries = 2000

    init(_ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        lastSnapshotMs = context.clock().monotonicMs
    }

    /// Restarts the interval after a snapshot was loaded from disk or from the leader.
    func recordInstallation() { lastSnapshotMs = context.clock().monotonicMs }

    /// Takes a snapshot once the size or time limit since the last one is reached.
    func writeIfDue() {
        let now = context.clock()
        let options = context.options
        let isOld = options.snapshotMs > 0 && now.monotonicMs >= lastSnapshotMs + options.snapshotMs
        guard isOld || quorum.bytesSinceSnapshot >= options.snapshotBytes,
            now.monotonicMs >= nextAttempt, !isWriting,
            let draft = quorum.draftSnapshot(upTo: metadata.end, now: now)
        else { return }
        write(draft)
    }

    /// Starts to replace damaged files of the log with a snapshot of the image. Returns whether it
    /// did. All effects of the quorum must have been processed.
    func repairIfDue() -> Bool {
        guard quorum.needsRepair, !isWriting, case let now = context.clock(),
            now.monotonicMs >= max(nextAttempt, nextRepair)
        else { return false }
        if let draft = quorum.draftRepair(upTo: metadata.end, now: now) {
            isRepairing = true
            write(draft)
        } else {
            repair()
        }
        return true
    }

    private func repair() {
        quorum.repair(now: context.clock())
        nextRepair = context.clock().monotonicMs + Self.repairIntervalMs
    }

    private func write(_ draft: SnapshotDraft) {
        isWriting = true
        let work = DiskJob.Work.snapshot(draft, metadata.image)
        if metadata.image.entryCount > maxInlineEntries {
            context.runInBackground(work)
        } else if case .snapshot(let written, let error) = context.runNow(work) {
            finished(written, error)
        }
    }

    /// Adopts a written snapshot, or handles the failure to write it.
    func finished(_ draft: SnapshotDraft, _ error: QuorumError?) {
        isWriting = false
        defer { isRepairing = false }
        let now = context.clock()
        do throws(QuorumError) {
            if let error { throw error }
            if isRepairing { repair() } else { try quorum.adopt(draft, now: now) }
            lastSnapshotMs = now.monotonicMs
        } catch {
            // Wait before the next snapshot attempt. Otherwise every new record would trigger one,
            // and a full disk stays full for a while.
            nextAttempt = now.monotonicMs + Self.retryMs
            context.report(.controller(.snapshotNotWritten(reason: "\(error)")))
        }
    }
}
