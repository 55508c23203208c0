import CommandLineSupport
import Foundation
import KafkaWire
import ListeningSockets
import Logging
import NIOCore
import Synchronization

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
        /// The binary that has the command; nil for the running one.
        var binary: PendingBinary?
        /// Called once that binary exists.
        var whenBuilt: @Sendable () -> Void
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
        /// With a dialogue, a child runs only while it has work, and is killed if it is silent.
        var dialogue: (any ChildDialogue)?
    }

    /// The shortest and the longest time between two checks of a child's memory, in milliseconds.
    private static let checkIntervalsMs = 100...1000
    /// The fastest that a child is expected to fill new memory, in bytes per millisecond.
    private static let growthPerMs = 2 << 20
    /// The longest delay before a restart, in milliseconds.
    private static let maxBackoffMs: Int64 = 10_000
    /// How long a child may take to stop before it is killed, in milliseconds.
    private static let stopTimeoutMs: Int32 = 45_000
    /// How long a child with a dialogue may send nothing before it is killed, in milliseconds.
    private static let silenceTimeoutMs: Int32 = 20_000
    /// How long a `refresh` waits for further ones, in milliseconds.
    private static let debounceMs: Int64 = 50

    private let job: Job
    private let log: Logger
    /// The read end of a pipe that the supervisor's thread polls. A byte is a `refresh`, and
    /// closing the write end makes the thread stop the child and exit.
    private let requests: Int32
    /// The write end; nil once it is closed.
    private let requester: Mutex<Int32?>
    private let finished = DispatchSemaphore(value: 0)

    /// Starts the thread that launches, monitors and restarts the child process.
    init(_ job: Job, log: Logger) throws(IOError) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw IOError(errnoCode: errno, reason: "pipe") }
        self.job = job
        self.log = log
        requests = ends[0]
        requester = Mutex(ends[1])
        _ = fcntl(ends[1], F_SETFL, O_NONBLOCK)
        // If the node was started with SIGCHLD ignored, children would leave no exit status.
        signal(SIGCHLD, SIG_DFL)
        let thread = Thread { [self] in
            supervise()
            close(requests)
            finished.signal()
        }
        thread.name = "supervisor"
        thread.start()
    }

    /// Stops the children of all `supervisors` at the same time, and returns once they have exited.
    package static func stop(_ supervisors: [Supervisor]) {
        for supervisor in supervisors { _ = supervisor.requester.withLock { $0.take().map(close) } }
        for supervisor in supervisors { supervisor.finished.wait() }
    }

    /// Signals that the dialogue's message may have changed. It never blocks.
    package func refresh() {
        // If the pipe is full, a signal is pending anyway.
        _ = requester.withLock { $0.map { write($0, "r", 1) } }
    }

    private func supervise() {
        guard awaitBinary() else { return }
        if let listener = job.listener?.descriptor {
            guard wait(for: listener, Int16(POLLIN), timeoutMs: -1) != .stopRequested else {
                return
            }
        }
        var delays = Backoff(first: 300, longest: Self.maxBackoffMs)
        var random = SystemRandomNumberGenerator()
        while true {
            guard awaitWork() else { return }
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
            guard pause(ms: delay) else { return }
        }
    }

    /// Waits until the binary is built, and explains that to the listener's clients meanwhile.
    /// Returns false if the node stops first.
    private func awaitBinary() -> Bool {
        guard let binary = job.binary else { return true }
        let listener = job.listener?.descriptor ?? -1
        while !binary.isBuilt {
            switch wait(for: listener, Int16(POLLIN), timeoutMs: PendingBinary.pollMs) {
            case .stopRequested: return false
            case .ready: PendingBinary.rejectClient(of: listener)
            case .hungUp, .refreshed, .timedOut: break
            }
        }
        job.whenBuilt()
        return true
    }

    /// Waits until a child is needed. Returns false if the node stops first.
    private func awaitWork() -> Bool {
        while job.dialogue?.hasWork == false {
            guard wait(for: -1, 0, timeoutMs: -1) != .stopRequested, pause(ms: Self.debounceMs)
            else { return false }
        }
        return true
    }

    /// Waits for a time, and leaves refreshes pending. Returns false if the node stops first.
    private func pause(ms: Int64) -> Bool {
        var stop = [pollfd(fd: requests, events: 0, revents: 0)]
        return !Self.poll(&stop, timeoutMs: Int32(ms))
    }

    /// Why a child has ended.
    private enum End {
        /// The node is stopping.
        case stopped
        /// It was stopped because its client properties have changed, or it has no more work.
        case outdated
        case failed(String)
    }

    /// Runs one child to its end.
    private func runChild() -> End {
        let properties = job.clientProperties()
        let child: ChildProcess
        do {
            child = try ChildProcess(
                binary: job.binary?.path, command: job.command, input: try job.input(properties),
                listener: job.listener?.descriptor)
        } catch { return .failed("could not be started: \(error.reason)") }
        log.info("started \(job.name) as process \(child.pid)")
        var watch = Watch(child: child, properties: properties, lines: LineChannel(child.channel))
        let end = self.watch(&watch)
        job.dialogue?.childEnded(crash: watch.crash)
        return end
    }

    /// The state of a running child.
    private struct Watch {
        let child: ChildProcess
        let properties: [String: String]
        var lines: LineChannel
        /// The last message to the child.
        var sent: [UInt8] = []
        /// The planned length of the waits since the child's last message. Time in which the node
        /// itself was frozen does not count.
        var silentMs: Int32 = 0
        var memory = 0
        /// How the child ended, if it crashed or ran out of memory.
        var crash: String?
    }

    private func watch(_ watch: inout Watch) -> End {
        var nextCheck = Clocks.monotonic
        while true {
            let timeoutMs = Int32(max(0, nextCheck - Clocks.monotonic))
            let events =
                job.dialogue == nil ? 0 : POLLIN | (watch.lines.unsent.isEmpty ? 0 : POLLOUT)
            let wakeup = wait(for: watch.child.channel, Int16(events), timeoutMs: timeoutMs)
            if wakeup == .timedOut { watch.silentMs &+= timeoutMs }
            while let dialogue = job.dialogue, let line = watch.lines.next(waiting: false) {
                watch.silentMs = 0
                do { try dialogue.receive(line) } catch {
                    log.error("\(job.name) sent an invalid message: \(error.reason)")
                }
            }
            switch wakeup {
            case .hungUp:
                let termination = watch.child.wait()
                // SIGKILL is from an operator, unless it can be from the kernel's OOM killer.
                if case .signaled(let signal) = termination,
                    signal != SIGKILL || watch.memory > job.memoryMax / 2
                {
                    watch.crash = "\(termination)"
                }
                return .failed("\(termination)")
            case .stopRequested:
                stop(watch.child)
                return .stopped
            case .refreshed: nextCheck = min(nextCheck, Clocks.monotonic + Self.debounceMs)
            case .ready, .timedOut: break
            }
            if Clocks.monotonic >= nextCheck {
                if let end = check(&watch) { return end }
                let free = watch.memory == 0 ? 0 : job.memoryMax - watch.memory
                nextCheck = Clocks.monotonic + Int64(Self.checkIntervalMs(freeBytes: free))
            }
            watch.lines.flush(waiting: false)
        }
    }

    /// Ends a child that is outdated, too large or silent, or else updates its work.
    private func check(_ watch: inout Watch) -> End? {
        func kill(_ reason: String) -> End {
            watch.child.send(signal: SIGKILL)
            _ = watch.child.wait()
            return .failed(reason)
        }
        let hasWork = job.dialogue?.hasWork ?? true
        guard hasWork, job.clientProperties() == watch.properties else {
            log.info(
                hasWork
                    ? "restarting \(job.name), because its listener's configs have changed"
                    : "stopping \(job.name), because it has no more work")
            stop(watch.child)
            return .outdated
        }
        watch.memory = watch.child.memory ?? 0
        if watch.memory > job.memoryMax {
            let reason =
                "was killed because it used \(watch.memory) bytes of memory, more than "
                + "\(job.memoryKey)=\(job.memoryMax)"
            watch.crash = reason
            return kill(reason)
        }
        guard let dialogue = job.dialogue else { return nil }
        guard watch.silentMs < Self.silenceTimeoutMs else {
            return kill(
                "was killed because it sent no status for \(Self.silenceTimeoutMs / 1000) s")
        }
        do {
            let message = try dialogue.currentMessage()
            if message != watch.sent, watch.lines.unsent.isEmpty {
                watch.sent = message
                watch.lines.enqueue(message)
            }
            return nil
        } catch { return kill("could not be given its work: \(error.reason)") }
    }

    /// Returns the time until the next check of a child's memory: the time that the child would
    /// need to reach its limit.
    static func checkIntervalMs(freeBytes: Int) -> Int32 {
        let needed = freeBytes / growthPerMs
        return Int32(min(max(needed, checkIntervalsMs.lowerBound), checkIntervalsMs.upperBound))
    }

    private func stop(_ child: ChildProcess) {
        // The child must not wait for its messages to be read.
        shutdown(child.channel, Int32(SHUT_RD))
        child.send(signal: SIGTERM)
        let timeoutMs = job.dialogue == nil ? Self.stopTimeoutMs : Self.silenceTimeoutMs
        var exit = [pollfd(fd: child.channel, events: 0, revents: 0)]
        if !Self.poll(&exit, timeoutMs: timeoutMs) {
            log.error("\(job.name) did not stop within \(timeoutMs) ms; killing it")
            child.send(signal: SIGKILL)
        }
        _ = child.wait()
    }

    private enum Wakeup { case ready, hungUp, refreshed, stopRequested, timedOut }

    /// Waits for `events` or a hang-up on `descriptor`, or for a request.
    private func wait(for descriptor: Int32, _ events: Int16, timeoutMs: Int32) -> Wakeup {
        var watched = [
            pollfd(fd: requests, events: Int16(POLLIN), revents: 0),
            pollfd(fd: descriptor, events: events, revents: 0),
        ]
        guard Self.poll(&watched, timeoutMs: timeoutMs) else { return .timedOut }
        if watched[0].revents & ~Int16(POLLIN) != 0 { return .stopRequested }
        if watched[1].revents & ~events != 0 { return .hungUp }
        guard watched[0].revents != 0 else { return .ready }
        var signals = [UInt8](repeating: 0, count: 4096)
        _ = read(requests, &signals, signals.count)
        return .refreshed
    }

    /// Returns whether a descriptor became ready before the timeout.
    private static func poll(_ watched: inout [pollfd], timeoutMs: Int32) -> Bool {
        while true {
            let count = Glibc.poll(&watched, nfds_t(watched.count), timeoutMs)
            if count >= 0 { return count > 0 }
        }
    }
}
