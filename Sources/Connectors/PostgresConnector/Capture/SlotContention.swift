import PostgresWire
import Synchronization

/// Tracks, across retries, a slot that is active for another connection.
///
/// A dead connection releases the slot when the server times it out, so the task waits. A
/// connection that advances the slot consumes this connector's changes, so the task must fail.
final class SlotContention: Sendable {
    private let first = Mutex<(time: ContinuousClock.Instant, confirmed: LSN)?>(nil)

    /// Records the slot's state. Returns whether other connections have held the slot for at least
    /// `timeout`, and advanced it.
    func isTakenOver(
        _ slot: ReplicationSlot?, timeout: Duration, now: ContinuousClock.Instant = .now
    ) -> Bool {
        first.withLock { first in
            guard let slot, slot.isActive else {
                first = nil
                return false
            }
            let start = first ?? (now, slot.confirmed)
            first = start
            return now - start.time >= timeout && slot.confirmed > start.confirmed
        }
    }
}
