import ClusterController
import KafkaReplication
import KafkaWire

/// Detects that the controller thread is blocked on a stalled or slow disk: the controller has
/// committed a withdrawal, but the view does not advance. It then still names this broker as the
/// leader.
struct BlockedMetadata {
    /// How long a committed withdrawal may take to reach the view, in ms.
    private static let limitMs: Int64 = 1000
    /// The same if the disk is only slow.
    private static let slowLimitMs: Int64 = 2000

    /// The offset of a view that lacks a committed withdrawal, and since when (monotonic ms).
    private var outdated: (offset: Offset, sinceMs: Int64)?

    /// Records that the controller has confirmed a withdrawal that the view at `offset` lacks.
    mutating func confirmed(after offset: Offset, now: Int64) {
        if outdated?.offset != offset { outdated = (offset, now) }
    }

    /// Makes all loops close their client connections if the thread is blocked. Returns whether it
    /// is blocked on a stalled disk.
    func check(on loop: BrokerLoop, now: ClockReading) -> Bool {
        guard let outdated, outdated.offset == loop.view.imageOffset else { return false }
        let isStalled = !loop.view.stalledDirectories(now: now.monotonicNs).isEmpty
        guard isStalled || !loop.view.syncs.laggingDirectories.isEmpty,
            now.monotonicMs - outdated.sinceMs >= (isStalled ? Self.limitMs : Self.slowLimitMs)
        else { return false }
        if exchange(&loop.view.withdrawals.outdatedOffset, with: outdated.offset) != outdated.offset
        {
            let number = WaitTicket.withdrawals.request
            loop.emit(
                .wake((0..<loop.limits.loopCount).map { WaitTicket(loop: $0, request: number) }))
        }
        return isStalled
    }
}

extension OutdatedView {
    /// The view lacks a committed withdrawal (`BlockedMetadata`).
    static let blocked = OutdatedView(rawValue: 2)
}

extension BrokerLoop {
    /// Rejects clients exactly while this loop has a view that `BlockedMetadata` found outdated.
    func followBlockedMetadata() {
        setOutdated(
            .blocked, view.withdrawals.outdatedOffset.map { view.imageOffset <= $0 } == true)
    }
}
