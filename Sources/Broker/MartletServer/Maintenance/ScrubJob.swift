import BrokerCore
import Dispatch
import NIOCore

/// Runs the node's scrubber in short slices on the I/O pool. The maintenance thread times the
/// pauses, so that scrubbing needs no thread of its own.
final class ScrubJob: @unchecked Sendable {
    // Sendable: only the task uses `scrubber`, and the runs of one task never overlap.
    private let shell: NodeShell
    private let scrubber: NodeScrubber
    private let clock = Clock()

    /// How long one slice may occupy an I/O thread, in ms.
    private static let sliceMs: Int64 = 50

    init(shell: NodeShell, environment: NodeEnvironment) {
        self.shell = shell
        scrubber = NodeScrubber(environment: environment, now: Clock().now)
    }

    /// Returns the task, which checks its schedule at least once in each `period`.
    func job(period: TimeAmount) -> MaintenanceThread.Job {
        .init(task: .scrubbing, delay: .milliseconds(NodeScrubber.slackMs), period: period) {
            [self] in
            let waitMs = scrubber.waitMs(shell.view, now: clock.now)
            guard waitMs > 0 else { return .blocking { [self] in runSlice() } }
            return waitMs < period.nanoseconds / 2_000_000 ? .after(.milliseconds(waitMs)) : .done
        }
    }

    private func runSlice() -> Bool {
        let end = clock.monotonicMs + Self.sliceMs
        repeat {
            shell.carryOut(scrubber.step(shell.view, now: clock.now, onController: onController))
        } while clock.monotonicMs < end && scrubber.waitMs(shell.view, now: clock.now) == 0
        return true
    }

    /// Runs `body` on the controller's thread, which outlives the I/O pool, and waits for it.
    private func onController(_ body: @escaping (NodeController) -> Void) {
        // Safe: this thread does not touch the closure's state until it has returned.
        nonisolated(unsafe) let body = body
        let done = DispatchSemaphore(value: 0)
        shell.onController { controller in
            body(controller)
            done.signal()
        }
        done.wait()
    }
}
