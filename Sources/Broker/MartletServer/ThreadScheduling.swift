import CThreadCalls
import NIOCore

extension EventLoop {
    /// Requests a nice increment and a scheduler time slice for the loop's thread (ADR 22). If the
    /// system denies it, the thread keeps the default scheduling.
    ///
    /// - Parameter sliceNs: 0 for the system's default.
    func requestScheduling(nicerBy steps: Int32 = 0, sliceNs: UInt64 = 0, log: EventLog) {
        execute {
            let error = mt_schedule_thread(steps, sliceNs)
            guard error != 0 else { return }
            let failure = IOError(errnoCode: error, reason: "sched_setattr")
            log.report(.connection(.priorityNotChanged(reason: "\(failure)")))
        }
    }
}
