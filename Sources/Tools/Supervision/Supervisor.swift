import ConnectWorkerCore
import Foundation
import KafkaWire
import Logging
import MartletHTTPServer
import NIOCore

/// Runs one add-on in a child process, and restarts it with backoff whenever it exits or exceeds
/// its memory limit (ADR 28). A thread of its own does all the work, so the node never waits for a
/// child.
package final class Supervisor: Sendable {
    /// The child process to supervise, with its memory limit and restart settings.
    struct Job: Sendable {
        /// Names the add-on in log messages: `the gateway`.
        var name: String
        /// The subcommand that runs it.
        var command: String
        /// Returns how the child's clients connect to the node. A change restarts the child.
        var clientProperties: @Sendable () -> [String: String]
        /// Returns the child's input for these client properties. It is called for each start.
        var input: @Sendable ([String: String]) throws -> [UInt8]
        /// A socket that the child accepts connections from. The first child starts only once a
        /// client has connected, and clients wait in the socket's backlog during a restart.
        var listener: BoundSocket?
        /// Bytes of memory above which the child is killed.
        var memoryMax: Int
        /// The config key that sets `memoryMax`.
        var memoryKey: String
        /// A child that has run this long resets the backoff.
        var stableAfter: Duration
    }

    /// The shortest and the longest time between two checks of a child's memory, in milliseconds.
    private static let checkIntervalsMs = 100...1000
    /// The fastest that a child is expected to fill new memory, in bytes per millisecond.
    private static let growthPerMs = 2 << 20
    /// The longest delay before a restart, in milliseconds.
    private static let maxBackoffMs: Int64 = 10_000
    /// How long a child may take to stop before it is killed, in milliseconds.
    private static let stopTimeoutMs: Int32 = 45_000

    private let job: Job
    private let log: Logger
    /// A pipe that the supervisor's thread polls. Closing its write end tells the thread to stop
    /// the child and exit.
    private let stopPipe: (read: Int32, write: Int32)
    private let finished = DispatchSemaphore(value: 0)

    /// Starts the thread that launches, monitors and restarts the child process.
    init(_ job: Job, log: Logger) throws(IOError) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw IOError(errnoCode: errno, reason: "pipe") }
        self.job = job
        self.log = log
        stopPipe = (ends[0], ends[1])
        // If the node was started with SIGCHLD ignored, children would leave no exit status.
        signal(SIGCHLD, SIG_DFL)
        let thread = Thread { [self] in
            supervise()
            close(stopPipe.read)
            finished.signal()
        }
        thread.name = "supervisor"
        thread.start()
    }

    /// Stops the children of all `supervisors` at the same time, and returns once they have exited.
    package static func stop(_ supervisors: [Supervisor]) {
        for supervisor in supervisors { close(supervisor.stopPipe.write) }
        for supervisor in supervisors { supervisor.finished.wait() }
    }

    private func supervise() {
        if let listener = job.listener?.descriptor {
            guard wait(for: listener, Int16(POLLIN), timeoutMs: -1) == .ready else { return }
        }
        var delays = Backoff(first: 300, longest: Self.maxBackoffMs)
        var random = SystemRandomNumberGenerator()
        while true {
            let start = ContinuousClock.now
            let problem: String
            switch runChild() {
            case .stopped: return
            case .outdated: continue
            case .failed(let reason): problem = reason
            }
            if start.duration(to: .now) >= job.stableAfter { delays.reset() }
            let delay = delays.next(using: &random)
            log.error("\(job.name) \(problem); restarting it in \(delay) ms")
            guard wait(for: -1, 0, timeoutMs: Int32(delay)) == .timedOut else { return }
        }
    }

    /// Why a child has ended.
    private enum End {
        /// The node is stopping.
        case stopped
        /// It was stopped because its client properties have changed.
        case outdated
        case failed(String)
    }

    /// Runs one child to its end.
    private func runChild() -> End {
        let properties = job.clientProperties()
        let child: ChildProcess
        do {
            child = try ChildProcess(
                command: job.command, input: try job.input(properties),
                listener: job.listener?.descriptor)
        } catch { return .failed("could not be started: \(error.reason)") }
        log.info("started \(job.name) as process \(child.pid)")
        var intervalMs = Self.checkIntervalMs(freeBytes: 0)
        while true {
            switch wait(for: child.channel, 0, timeoutMs: intervalMs) {
            case .ready:
                return .failed("\(child.wait())")
            case .stopRequested:
                stop(child)
                return .stopped
            case .timedOut where job.clientProperties() != properties:
                log.info("restarting \(job.name), because its listener's configs have changed")
                stop(child)
                return .outdated
            case .timedOut:
                let memory = child.memory ?? 0
                intervalMs = Self.checkIntervalMs(freeBytes: job.memoryMax - memory)
                guard memory > job.memoryMax else { continue }
                child.send(signal: SIGKILL)
                _ = child.wait()
                return .failed(
                    "was killed because it used \(memory) bytes of memory, more than "
                        + "\(job.memoryKey)=\(job.memoryMax)")
            }
        }
    }

    /// Returns the time until the next check of a child's memory: the time that the child would
    /// need to reach its limit.
    static func checkIntervalMs(freeBytes: Int) -> Int32 {
        let needed = freeBytes / growthPerMs
        return Int32(min(max(needed, checkIntervalsMs.lowerBound), checkIntervalsMs.upperBound))
    }

    private func stop(_ child: ChildProcess) {
        child.send(signal: SIGTERM)
        var exit = [pollfd(fd: child.channel, events: 0, revents: 0)]
        if !Self.poll(&exit, timeoutMs: Self.stopTimeoutMs) {
            log.error("\(job.name) did not stop within \(Self.stopTimeoutMs) ms; killing it")
            child.send(signal: SIGKILL)
        }
        _ = child.wait()
    }

    private enum Wakeup { case ready, stopRequested, timedOut }

    /// Waits for `events` or a hang-up on `descriptor`, or for the stop request.
    private func wait(for descriptor: Int32, _ events: Int16, timeoutMs: Int32) -> Wakeup {
        var watched = [
            pollfd(fd: stopPipe.read, events: 0, revents: 0),
            pollfd(fd: descriptor, events: events, revents: 0),
        ]
        guard Self.poll(&watched, timeoutMs: timeoutMs) else { return .timedOut }
        return watched[0].revents != 0 ? .stopRequested : .ready
    }

    /// Returns whether a descriptor became ready before the timeout.
    private static func poll(_ watched: inout [pollfd], timeoutMs: Int32) -> Bool {
        while true {
            let count = Glibc.poll(&watched, nfds_t(watched.count), timeoutMs)
            if count >= 0 { return count > 0 }
        }
    }
}
