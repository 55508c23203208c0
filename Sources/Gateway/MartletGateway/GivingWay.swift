import CThreadCalls
import HTTPListening
import Logging
import NIOCore
import NIOPosix

/// A record for a thousand readers keeps the gateway busy for a while. A node on the same cores
/// should not wait for that (ADR 22).
extension Gateway {
    /// Beside a thread that never rests, this leaves a quarter of the core.
    private static let niceness: Int32 = 5
    /// A thread that wakes takes the core from one with longer slices than its own.
    private static let sliceNs: UInt64 = 10_000_000

    /// Lets other threads go first: before its own, and before those that all clients of the
    /// process share.
    public func giveWay() {
        for group in [listener.group, .singleton] {
            for loop in group.makeIterator() {
                loop.execute { [log = api.log] in
                    let error = mt_schedule_thread(Self.niceness, Self.sliceNs)
                    guard error != 0 else { return }
                    let failure = IOError(errnoCode: error, reason: "sched_setattr")
                    log.warning("a thread of the gateway keeps its priority: \(failure)")
                }
            }
        }
    }
}
