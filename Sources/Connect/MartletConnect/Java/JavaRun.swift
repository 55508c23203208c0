import ConnectCore
import ConnectWorkerCore
import Logging

/// A connector or task instance in the JVM. If the JVM exits, the instance starts in the next one.
struct JavaRun: Sendable {
    private enum Event: Sendable {
        case received(Result<HostMessage, JavaProcess.Exit>)
        case paused(Bool)
        case stop
        /// The JVM is about to be killed because of another instance.
        case evacuate
    }

    private enum End {
        /// The instance has stopped, with its error if it failed.
        case ended(String?)
        /// It was stopped so that it starts again, with new secrets or in the next JVM.
        case suspended
        case lost(JavaProcess.Exit)
    }

    /// The number of JVMs in a row that may be killed during their start. The instance then fails.
    private static let maxLostStarts = 5

    let host: JavaHost
    /// Names the instance in messages: `task orders-0`.
    let title: String
    /// The message that starts it, without `run` and `paused`.
    let start: HostMessage
    let gate: PauseGate
    /// Handles the instance's events, in order.
    let receive: @Sendable (HostMessage) -> Void
    /// Handles its requests.
    var respond: JavaProcess.Responder = { throw RunFailure("unexpected request '\($0.op)'") }
    /// Called when the instance has lost its JVM.
    var lost: @Sendable () -> Void = {}
    /// Called with the reason why the instance is not running, although it will start again.
    var interrupted: @Sendable (String) -> Void = { _ in }

    /// Runs the instance until it fails or the calling task is cancelled. When this returns, the
    /// instance no longer runs: it has stopped, or its JVM has exited.
    func run() async throws {
        let instance = host.instances.add(isTask: start.op == "startTask")
        defer { host.instances.remove(instance) }
        while true {
            switch try await runOnce(instance, in: try await readyProcess()) {
            case .ended(let error?): throw RunFailure(error)
            case .ended(nil): return
            case .suspended: break
            case .lost(let exit):
                try Task.checkCancellation()
                guard !host.instances.isConvicted(instance) else { throw conviction(exit) }
                lost()
                interrupted(
                    host.instances.holds(instance)
                        ? "it waits while the worker searches for the plugin that keeps ending the "
                            + "JVM. Last time, \(exit)" : "\(exit)")
            }
        }
    }

    private func conviction(_ exit: JavaProcess.Exit) -> RunFailure {
        RunFailure(
            "\(title) keeps ending the JVM, which all Java connectors of the worker share. After "
                + "repeated exits, the worker started them separately, and while this one was on "
                + "trial, \(exit). Look for the cause in the worker's log and in the JVM's file "
                + "hs_err_pid*.log, correct the plugin or its input, and restart it")
    }

    /// Returns the JVM once it has started.
    private func readyProcess() async throws -> JavaProcess {
        var lostStarts = 0
        while true {
            try Task.checkCancellation()
            do { return try await host.process() } catch let exit as JavaProcess.Exit {
                lostStarts += 1
                guard lostStarts < Self.maxLostStarts else {
                    throw RunFailure("\(title) did not start in \(lostStarts) attempts: \(exit)")
                }
                lost()
                interrupted("\(exit)")
            }
        }
    }

    private func runOnce(
        _ instance: JavaInstances.Instance, in process: JavaProcess
    ) async throws -> End {
        let (events, sink) = AsyncStream<Event>.makeStream()
        guard try await host.instances.enter(instance, process, stop: { sink.yield(.evacuate) })
        else { return .suspended }
        defer { host.instances.leave(instance) }
        let number = process.register { sink.yield(.received($0)) }
        defer { process.unregister(number) }
        let isPaused = gate.observe { sink.yield(.paused($0)) }
        var start = start
        start["run"] = .int64(number)
        start["paused"] = .boolean(isPaused)
        try process.send(start)
        // A task of its own, because it must still receive events after a cancellation.
        return try await withTaskCancellationHandler {
            try await Task { try await follow(events, of: instance, number, in: process) }.value
        } onCancel: {
            sink.yield(.stop)
        }
    }

    private func follow(
        _ events: AsyncStream<Event>, of instance: JavaInstances.Instance, _ number: Int64,
        in process: JavaProcess
    ) async throws -> End {
        var isStopping = false
        var isSuspended = false
        // The stop timer, and the responses in progress.
        var pending: [Task<Void, any Error>] = []
        defer { for task in pending { task.cancel() } }
        func stop() throws {
            guard !isStopping else { return }
            isStopping = true
            // This ends a wait for fencing.
            for task in pending { task.cancel() }
            try process.send(HostMessage("stop", ["run": .int64(number)]))
            pending.append(
                Task {
                    try await Task.sleep(for: host.stopLimit)
                    host.instances.evict(
                        instance, from: process,
                        because: "\(title) did not stop within \(host.stopLimit); raise "
                            + "task.shutdown.graceful.timeout.ms if it needs longer")
                })
        }
        for await event in events {
            switch event {
            case .stop: try stop()
            case .evacuate where isStopping: break
            case .evacuate:
                isSuspended = true
                interrupted("the JVM restarts, because another connector or task does not stop")
                try stop()
            case .paused(let isPaused):
                try process.send(
                    HostMessage("pause", ["run": .int64(number), "paused": .boolean(isPaused)]))
            case .received(.failure(let exit)): return .lost(exit)
            case .received(.success(let message)) where message.id != nil:
                pending.append(Task { await process.reply(to: message, respond) })
            case .received(.success(let message)) where message.op == "ended":
                return isSuspended ? .suspended : .ended(message["error"].string)
            case .received(.success(let message)) where message.op == "expired":
                isSuspended = true
                try stop()
            case .received(.success(let message)): receive(message)
            }
        }
        preconditionFailure("the events of a Java run never end")
    }
}
