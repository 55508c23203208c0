import BrokerMetrics
import KafkaWire
import LogStorage
import MetadataQuorum

/// Makes an idle quorum leader lose its leadership when its metadata disk hangs (ADR 59).
///
/// A busy leader blocks in its next append, and the voters replace it after their fetch timeout.
/// An idle one syncs a small file on an I/O thread. If that is overdue, it repeats the sync on the
/// controller thread, with the same result. Busy I/O threads alone thus cause no election.
final class MetadataDiskProbe {
    /// The time without a completed sync after which a probe starts, and then becomes overdue.
    private static let intervalMs: Int64 = 2000
    private static let overdueMs: Int64 = 3000

    private let context: NodeContext
    private let quorum: QuorumReplica
    /// The log end offset at the last step. A leader has synced all that it has appended.
    private var end = Offset.zero
    /// When the last sync completed or the running probe started, in monotonic ms.
    private var since: Int64 = 0
    private var isRunning = false

    init(_ context: NodeContext, quorum: QuorumReplica) {
        self.context = context
        self.quorum = quorum
    }

    /// Probes the disk if that is due. It needs no timer, because the voters keep fetching.
    func step() throws(FileError) {
        // With fewer voters, no majority could elect another leader.
        guard quorum.isActiveLeader, quorum.voters.count > 2 else { return }
        let now = context.clock().monotonicMs
        if end != quorum.endOffset { (end, since) = (quorum.endOffset, now) }
        guard now - since >= (isRunning ? Self.overdueMs : Self.intervalMs) else { return }
        if isRunning {
            context.report(.quorum(.files(.diskSlow(quorum.directory, ms: now - since))))
            try quorum.writeDiskProbe().sync()
        } else {
            isRunning = true
            context.runInBackground(.probe(try quorum.writeDiskProbe()))
        }
        since = context.clock().monotonicMs
    }

    /// Records the end of the sync on the I/O thread.
    func finished() { (isRunning, since) = (false, context.clock().monotonicMs) }
}
