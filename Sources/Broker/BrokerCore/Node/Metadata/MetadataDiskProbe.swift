import BrokerMetrics
import KafkaWire
import LogStorage
import MetadataQuorum

/// Makes an idle quorum leader lose its leadership when its metadata disk hangs (ADR 59).
///
/// A busy leader blocks in its next append, and the voters replace it after their fetch timeout.
/// An idle one syncs a small file on an I/O thread. If that is overdue, it repeats the sync on the
/// controller thread, with the same result. Busy I/O threads alone thus cause no election.
///
/// `SlowController` receives the durations of these syncs, and of the appends.
final class MetadataDiskProbe {
    /// The time without a completed sync after which a probe starts, and then becomes overdue.
    private static let intervalMs: Int64 = 2000
    private static let overdueMs: Int64 = 3000

    private let context: NodeContext
    private let quorum: QuorumReplica
    private let slowness: SlowController
    /// The log end offset at the last step. A leader has synced all that it has appended.
    private var end = Offset.zero
    /// When the last sync completed or the running probe started, in monotonic ms.
    private var since: Int64 = 0
    /// When the probe on the I/O thread started; `nil` if none is running.
    private var probeStart: Int64?
    private var isRunning: Bool { probeStart != nil }

    init(_ context: NodeContext, quorum: QuorumReplica, slowness: SlowController) {
        self.context = context
        self.quorum = quorum
        self.slowness = slowness
    }

    /// Probes the disk or reacts to its slowness, if that is due. It needs no timer, because the
    /// voters keep fetching. Returns whether the quorum has new work.
    func step() throws(FileError) -> Bool {
        // With fewer voters, no majority could elect another leader.
        guard quorum.isActiveLeader, quorum.voters.count > 2 else {
            slowness.reset()
            return false
        }
        let reading = context.clock()
        let now = reading.monotonicMs
        if end != quorum.endOffset {
            end = quorum.endOffset
            since = now
            // A jump of the wall clock falsifies one sample, which the median absorbs.
            if let started = quorum.uncommitted.last?.timestamp {
                slowness.record(ms: max(0, reading.wallMs - started), isAppend: true, now: now)
            }
        }
        try probeIfDue(now: now)
        return slowness.step(now: now)
    }

    private func probeIfDue(now: Int64) throws(FileError) {
        let idleMs = slowness.isSuspect ? Self.intervalMs / 4 : Self.intervalMs
        guard now - since >= (isRunning ? Self.overdueMs : idleMs) else { return }
        if isRunning {
            context.report(.quorum(.files(.diskSlow(quorum.directory, ms: now - since))))
            try quorum.writeDiskProbe().sync()
        } else {
            probeStart = now
            context.runInBackground(.probe(try quorum.writeDiskProbe()))
        }
        since = context.clock().monotonicMs
    }

    /// Records the end of the sync on the I/O thread.
    func finished() {
        since = context.clock().monotonicMs
        guard let start = probeStart.take() else { return }
        slowness.record(ms: since - start, isAppend: false, now: since)
    }
}
