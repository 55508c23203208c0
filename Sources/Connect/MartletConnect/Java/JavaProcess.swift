import CJavaHost
import ConnectCore
import ConnectWorkerCore
import Foundation
import Logging
import Synchronization

/// One JVM that runs the Java host, from its start to its exit.
final class JavaProcess: Sendable {
    /// How the JVM ended.
    struct Exit: Error, Sendable, CustomStringConvertible {
        /// A sentence without its period.
        let description: String
        /// Whether a signal ended it, rather than its own decision.
        var wasKilled = false
        var cause = CrashSearch.Cause.unrelated
    }

    /// Receives the messages of a call or a run, and the JVM's exit.
    typealias Receiver = @Sendable (Result<HostMessage, Exit>) -> Void
    /// Returns the result of a request from the host.
    typealias Responder = @Sendable (HostMessage) async throws -> ConnectValue

    private struct State {
        /// Nil before the start, and from just before the process is reaped.
        var pid: pid_t?
        /// Why the worker has killed it.
        var kill: Exit?
        /// The number of requests in progress that run a plugin's code.
        var pluginRequests = 0
        var exit: Exit?
        /// The calls and runs, which share one sequence of numbers.
        var receivers: [Int64: Receiver] = [:]
        var lastNumber: Int64 = 0
        /// The first lines of standard error, which explain a JVM that does not start.
        var output: [String] = []
    }

    private static let keptLines = 60
    /// The requests that run no code of a plugin, apart from its metrics.
    private static let hostRequests = ["ping", "metrics"]
    private static let maxLogBytes = 64 << 10

    private let state = Mutex(State())
    private let secrets = Mutex(LogSecrets())
    private let socket: Int32
    private let writes = DispatchQueue(label: "martlet.connect.java")
    private let instances: JavaInstances
    private let passwords: JavaPasswords
    private let log: Logger

    /// Starts the JVM.
    ///
    /// - Parameters:
    ///   - known: the secrets in the worker's config.
    ///   - instances: is the first to be notified of the JVM's exit.
    ///   - respond: handles the requests for offsets.
    init(
        _ command: JavaCommand, _ known: Secrets, _ instances: JavaInstances,
        _ passwords: JavaPasswords, log: Logger, respond: @escaping Responder
    ) throws(RunFailure) {
        let channel = try Self.socketPair()
        let errors = try Self.socketPair()
        socket = channel.own
        self.instances = instances
        self.passwords = passwords
        self.log = log
        secrets.withLock { $0.add(known, of: "worker") }
        // The kernel kills the JVM when this thread ends, so it cannot outlive the worker.
        let thread = Thread { [self] in finish(run(command, channel.child, errors, respond)) }
        thread.name = "java-host"
        thread.start()
    }

    deinit { close(socket) }

    private static func socketPair() throws(RunFailure) -> (own: Int32, child: Int32) {
        var ends: [Int32] = [-1, -1]
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, type, 0, &ends) == 0 else {
            throw RunFailure(
                "cannot create a socket for the JVM: \(String(cString: strerror(errno)))")
        }
        return (ends[0], ends[1])
    }

    /// How the JVM ended, or nil until the kernel has confirmed its end.
    var exit: Exit? { state.withLock { $0.exit } }

    /// The first lines that the JVM wrote to standard error.
    var output: [String] { state.withLock { $0.output } }

    // MARK: Messages

    /// Returns a new number for a call or a run. If the JVM has exited, `receiver` is notified now.
    func register(_ receiver: @escaping Receiver) -> Int64 {
        let (number, exit) = state.withLock { state in
            state.lastNumber += 1
            if state.exit == nil { state.receivers[state.lastNumber] = receiver }
            return (state.lastNumber, state.exit)
        }
        if let exit { receiver(.failure(exit)) }
        return number
    }

    /// Drops further messages for a number.
    func unregister(_ number: Int64) { state.withLock { $0.receivers[number] = nil } }

    /// Sends a message after all earlier ones, without blocking.
    ///
    /// - Throws: `RunFailure` if it is too long.
    func send(_ message: HostMessage) throws(RunFailure) {
        let line = try message.line()
        writes.async { [self] in
            var rest = line[...]
            while !rest.isEmpty {
                let sent = rest.withUnsafeBytes {
                    Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
                }
                // The JVM has exited, which the receivers are notified of.
                if sent < 0, errno != EINTR { return }
                rest = rest.dropFirst(max(0, sent))
            }
        }
    }

    /// Sends a request, and returns its result.
    ///
    /// - Throws: `APIError` for the host's error or a timeout, `Exit`, or `CancellationError`.
    func call(_ request: HostMessage, timeout: Duration) async throws -> ConnectValue {
        let replies = AsyncStream<Result<HostMessage, Exit>>.makeStream()
        let id = register { replies.continuation.yield($0) }
        let timer = Task {
            try await Task.sleep(for: timeout)
            replies.continuation.finish()
        }
        let count = Self.hostRequests.contains(request.op) ? 0 : 1
        state.withLock { $0.pluginRequests += count }
        defer {
            state.withLock { $0.pluginRequests -= count }
            timer.cancel()
            unregister(id)
        }
        var request = request
        request["id"] = .int64(id)
        try send(request)
        for await outcome in replies.stream {
            let reply = try outcome.get()
            guard let error = reply["error"].string else { return reply["result"] }
            let status = reply["status"].integer.map { Int($0) } ?? 500
            throw APIError((400...599).contains(status) ? status : 500, error)
        }
        try Task.checkCancellation()
        throw APIError(
            500,
            "The JVM did not complete the request '\(request.op)' within "
                + "\(timeout.components.seconds) s; see the worker's log")
    }

    /// Replies to a request from the host with the outcome of `respond`.
    func reply(to request: HostMessage, _ respond: Responder) async {
        let id = request["id"]
        do {
            try send(HostMessage("reply", ["id": id, "result": try await respond(request)]))
        } catch {
            do { try send(HostMessage("reply", ["id": id, "error": .string("\(error)")])) } catch {
                kill(because: "\(error)")
            }
        }
    }

    // MARK: Process

    /// Kills the JVM and the processes that it started.
    func kill(because reason: String, cause: CrashSearch.Cause = .unrelated) {
        kill(
            Exit(description: "the JVM was killed because \(reason)", wasKilled: true, cause: cause)
        )
    }

    private func kill(_ exit: Exit) {
        state.withLock { state in
            state.kill = state.kill ?? exit
            guard let pid = state.pid else { return }
            // The child may not have created its process group yet.
            Glibc.kill(pid, SIGKILL)
            Glibc.kill(-pid, SIGKILL)
        }
    }

    /// Waits until the JVM has exited, even if the calling task is cancelled.
    func waitForExit() async {
        await withCheckedContinuation { continuation in
            _ = register { if case .failure = $0 { continuation.resume() } }
        }
    }

    /// Runs the JVM to its end.
    private func run(
        _ command: JavaCommand, _ channel: Int32, _ errors: (own: Int32, child: Int32),
        _ respond: @escaping Responder
    ) -> Exit {
        let arguments = command.arguments.map { strdup($0) } + [nil]
        var pid: pid_t = 0
        let error = mt_spawn_java(arguments, JavaCommand.source, channel, errors.child, &pid)
        for argument in arguments { free(argument) }
        close(channel)
        close(errors.child)
        defer { close(errors.own) }
        guard error == 0 else {
            return Exit(description: "cannot start the JVM: \(String(cString: strerror(error)))")
        }
        log.info("started the JVM as process \(pid)")
        let earlyKill = state.withLock { state in
            state.pid = pid
            return state.kill
        }
        if let earlyKill { kill(earlyKill) }
        do throws(RunFailure) { try read(errors.own, pid, respond) } catch {
            kill(because: "\(error)", cause: .crash)
        }
        // A JVM without its channel must not continue. The signal does not affect one that exited.
        let ownKill = state.withLock { state in
            Glibc.kill(-pid, SIGKILL)
            state.pid = nil
            return state.kill
        }
        var status: Int32 = 0
        while waitpid(pid, &status, 0) < 0, errno == EINTR {}
        return Self.exit(status: status, ownKill: ownKill)
    }

    /// Dispatches messages and logs standard error, until the JVM has exited or closed its channel.
    private func read(_ errors: Int32, _ pid: pid_t, _ respond: @escaping Responder)
        throws(RunFailure)
    {
        var reader = HostMessageReader()
        var logged = [UInt8]()
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        var watched = [socket, errors].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        while true {
            let ready = poll(&watched, 2, 1000)
            // A process that a plugin started may keep the channel open after the JVM has exited.
            if ready == 0, Self.hasExited(pid) { return }
            guard ready > 0 else { continue }
            if watched[1].revents != 0 {
                let count = recv(errors, &buffer, buffer.count, 0)
                if count == 0 { watched[1].fd = -1 }
                logged += buffer.prefix(max(0, count))
                logLines(&logged)
            }
            guard watched[0].revents != 0 else { continue }
            let count = recv(socket, &buffer, buffer.count, 0)
            if count == 0 || (count < 0 && errno != EINTR) { return }
            for message in try reader.read(buffer.prefix(max(0, count))) {
                if let number = message.op == "reply" ? message.id : message.run {
                    state.withLock { $0.receivers[number] }?(.success(message))
                } else if message.op == "secrets" {
                    Task { await reply(to: message) { await self.addSecrets($0["config"]) } }
                } else {
                    Task { await reply(to: message, respond) }
                }
            }
        }
    }

    /// Adds the secrets of a config, which the host passes to no plugin until it has the reply.
    private func addSecrets(_ config: ConnectValue) async -> ConnectValue {
        let fields = config.map ?? [:]
        let found = await passwords.secrets(
            fields["raw"]?.strings ?? [:], resolved: fields["resolved"]?.strings ?? [:], in: self)
        let owner = fields["connector"]?.string.map { "connector \($0)" } ?? "requests"
        secrets.withLock { $0.add(found, of: owner) }
        return .null
    }

    private static func hasExited(_ pid: pid_t) -> Bool {
        var found = siginfo_t()
        return waitid(P_PID, id_t(pid), &found, WEXITED | WNOHANG | WNOWAIT) != 0
            || found.si_signo != 0
    }

    /// Logs and removes the complete lines. Those of log4j start with their level.
    private func logLines(_ bytes: inout [UInt8]) {
        let end =
            bytes.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 }
            ?? (bytes.count > Self.maxLogBytes ? bytes.count : 0)
        for line in bytes[..<end].split(separator: UInt8(ascii: "\n")) {
            let text = secrets.withLock { $0.hide(line) }
            state.withLock { if $0.output.count < Self.keptLines { $0.output.append(text) } }
            let levels: [(String, Logger.Level)] = [
                ("ERROR ", .error), ("WARN ", .warning), ("INFO ", .info),
            ]
            let (prefix, level) = levels.first { text.hasPrefix($0.0) } ?? ("", .info)
            log.log(level: level, "JVM: \(text.dropFirst(prefix.count))")
        }
        bytes.removeFirst(end)
    }

    /// The codes 3 and 4 are those of Watchdog.java, and 5 is that of Host.java.
    private static func exit(status: Int32, ownKill: Exit?) -> Exit {
        let signal = status & 0x7f
        let code = status >> 8 & 0xff
        let isExternal = { (signal: Int32) in [SIGKILL, SIGTERM, SIGINT, SIGHUP].contains(signal) }
        guard signal == 0 else {
            return ownKill
                ?? Exit(
                    description: "the JVM was killed by signal \(signal)", wasKilled: true,
                    cause: isExternal(signal) ? .signal : .crash)
        }
        let options = WorkerSettings.javaOptionsKey
        return switch code {
        case 3:
            Exit(description: "the JVM ran out of memory; raise -Xmx in \(options)", cause: .crash)
        case 4: Exit(description: "the JVM exited because the worker stalled for a whole session")
        case 5: Exit(description: "a plugin ended the JVM with System.exit", cause: .crash)
        default:
            Exit(
                description: "the JVM exited with code \(code)", wasKilled: code > 128,
                cause: isExternal(code - 128) ? .signal : .crash)
        }
    }

    private func finish(_ exit: Exit) {
        // A plugin that validates a config may crash too, for which no running instance must fail.
        let cause = state.withLock { $0.pluginRequests > 0 } ? .unrelated : exit.cause
        instances.exited(cause) { state.withLock { $0.exit = exit } }
        let receivers = state.withLock { state in
            defer { state.receivers = [:] }
            return state.receivers.values
        }
        for receiver in receivers { receiver(.failure(exit)) }
    }
}
