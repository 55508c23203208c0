import CThreadCalls
import NIOCore

extension EventLoop {
    /// Has the loop's thread ask for its share of the cores (ADR 22). Where the system does not
    /// grant it, the thread is one like the others.
    ///
    /// - Parameter sliceNs: 0 for the system's own.
    func askForScheduling(nicerBy steps: Int32 = 0, sliceNs: UInt64 = 0, log: EventLog) {
        execute {
            let error = mt_schedule_thread(steps, sliceNs)
            guard error != 0 else { return }
            let failure = IOError(errnoCode: error, reason: "sched_setattr")
            log.report(.connection(.priorityKept(reason: "\(failure)")))
        }
    }
}
