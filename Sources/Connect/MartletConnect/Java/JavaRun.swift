import ConnectCore
import ConnectWorkerCore
import Logging

/// A connector or task instance in the JVM. If the JVM exits, the instance starts in the next one.
struct JavaRun: Sendable {
    private enum Event: Sendable {
        case received(Result<HostMessage, JavaProcess.Exit>)
        case paused(Bool)
        case stop
    }

    private enum End {
        /// The instance has stopped, with its error if it failed.
        case ended(String?)
        /// It was stopped so that it starts with new secrets.
        case expired
        case lost(JavaProcess.Exit, hadStarted: Bool)
    }

    /// The number of JVMs in a row that may exit before an instance has started. It then fails.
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
    /// Called when the JVM has exited, before the instance starts again.
    var lost: @Sendable (JavaProcess.Exit) -> Void = { _ in }

    /// Runs the instance until it fails or the calling task is cancelled. When this returns, the
    /// instance no longer runs: it has stopped, or its JVM has exited.
    func run() async throws {
        var lostStarts = 0
        while true {
            try Task.checkCancellation()
            switch try await runOnce() {
            case .ended(let error?): throw RunFailure(error)
            case .ended(nil): return
            case .expired: lostStarts = 0
            case .lost(let exit, let hadStarted):
                lostStarts = hadStarted ? 0 : lostStarts + 1
                guard lostStarts < Self.maxLostStarts else {
                    throw RunFailure("\(title) did not start in \(lostStarts) attempts: \(exit)")
                }
                lost(exit)
            }
        }
    }

    private func runOnce() async throws -> End {
        let process: JavaProcess
        do { process = try await host.process() } catch let exit as JavaProcess.Exit {
            return .lost(exit, hadStarted: false)
        }
        let (events, sink) = AsyncStream<Event>.makeStream()
        let number = process.register { sink.yield(.received($0)) }
        defer { process.unregister(number) }
        let isPaused = gate.observe { sink.yield(.paused($0)) }
        var start = start
        start["run"] = .int64(number)
        start["paused"] = .boolean(isPaused)
        try process.send(start)
        // A task of its own, because it must still receive events after a cancellation.
        return try await withTaskCancellationHandler {
            try await Task { try await follow(events, of: number, in: process) }.value
        } onCancel: {
            sink.yield(.stop)
        }
    }

    private func follow(
        _ events: AsyncStream<Event>, of number: Int64, in process: JavaProcess
    ) async throws -> End {
        var hasStarted = false
        var isStopping = false
        var hasExpired = false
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
                    process.kill(
                        because: "\(title) did not stop within \(host.stopLimit); raise "
                            + "task.shutdown.graceful.timeout.ms if it needs longer")
                })
        }
        for await event in events {
            switch event {
            case .stop: try stop()
            case .paused(let isPaused):
                try process.send(
                    HostMessage("pause", ["run": .int64(number), "paused": .boolean(isPaused)]))
            case .received(.failure(let exit)): return .lost(exit, hadStarted: hasStarted)
            case .received(.success(let message)) where message.id != nil:
                pending.append(Task { await process.reply(to: message, respond) })
            case .received(.success(let message)) where message.op == "ended":
                return hasExpired ? .expired : .ended(message["error"].string)
            case .received(.success(let message)) where message.op == "expired":
                hasExpired = true
                try stop()
            case .received(.success(let message)):
                if message.op == "running" { hasStarted = true }
                receive(message)
            }
        }
        preconditionFailure("the events of a Java run never end")
    }
}
