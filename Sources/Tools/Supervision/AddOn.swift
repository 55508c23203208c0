import CProcessCalls
import CThreadCalls
import CommandLineSupport
import Foundation
import KafkaConfig
import KafkaTLS
import ListeningSockets
import Logging
import MartletSignals
import NIOCore

/// A service that a node runs in a child process, so that no fault in it can stop the broker
/// (ADR 28). A value holds the service's settings: the node encodes it, and the child runs it.
package protocol AddOn: Codable, Sendable {
    /// The child's subcommand, which `ps` shows and `martlet help` does not.
    static var command: String { get }
    /// Names the add-on in log messages: `the gateway`.
    static var name: String { get }
    /// The add-on's logger, and the prefix of its config keys: `martlet.gateway`.
    static var label: String { get }
    /// The node's key that limits the child's memory.
    static var memoryKey: ConfigKey<Int64> { get }
    /// A child that has run this long resets the restart backoff.
    static var stableAfter: Duration { get }
    /// How the add-on's clients connect to the node.
    var clientProperties: [String: String] { get set }
}

/// An add-on in a binary that has its code.
package protocol RunnableAddOn: AddOn {
    /// Runs in the child. Starts the service, and returns the function that stops it.
    func start() throws -> @Sendable () async -> Void
}

/// The JSON input that a node sends to the child process of an add-on.
private struct ChildInput<Settings: AddOn>: Codable {
    var settings: Settings
    var parent: pid_t
    var memoryMax: Int
    var logFormat: String?
}

extension AddOn {
    /// Runs in the node. Starts supervising a child with these settings.
    ///
    /// - Parameters:
    ///   - binary: the binary that has the add-on's code; nil for the running one.
    ///   - containerMemory: the memory limit of the node's container in bytes, if it has one. By
    ///     default, the child may use at most half of it.
    ///   - listener: a socket for the child to accept connections from.
    ///   - dialogue: the node's side of an exchange of messages with the child.
    ///   - clientProperties: returns the current client properties. A change restarts the child.
    ///   - whenBuilt: called once `binary` exists.
    package func supervise(
        _ config: BrokerConfig, binary: PendingBinary?, containerMemory: Int?,
        listener: BoundSocket? = nil, dialogue: (any ChildDialogue)? = nil,
        clientProperties: @escaping @Sendable () -> [String: String],
        whenBuilt: @escaping @Sendable () -> Void = {}
    ) throws -> Supervisor {
        let memoryMax = Self.memoryMax(config, containerMemory: containerMemory)
        let input = ChildInput(
            settings: self, parent: getpid(), memoryMax: memoryMax,
            logFormat: config.text(.martletLogFormat))
        let job = Supervisor.Job(
            name: Self.name, command: Self.command, binary: binary, whenBuilt: whenBuilt,
            clientProperties: clientProperties,
            input: { properties in
                var input = input
                input.settings.clientProperties = properties
                return Array(try JSONEncoder().encode(input))
            },
            listener: listener, memoryMax: input.memoryMax, memoryKey: Self.memoryKey.name,
            stableAfter: Self.stableAfter, dialogue: dialogue)
        return try Supervisor(job, log: Logger(label: Self.label))
    }

    /// Returns the child's memory limit in bytes.
    package static func memoryMax(_ config: BrokerConfig, containerMemory: Int?) -> Int {
        let limit = Int(config.number(memoryKey))
        guard let containerMemory, config.staticConfigs[memoryKey] == nil else { return limit }
        return min(limit, containerMemory / 2)
    }
}

extension RunnableAddOn {
    /// The child's entry point. Returns its exit code.
    package static func runInChild(_ console: Console) -> Int32 {
        let input: ChildInput<Self>
        do {
            input = try JSONDecoder().decode(
                ChildInput<Self>.self, from: Data(ParentChannel.receive() ?? []))
        } catch {
            console.error(
                "'martlet \(command)' is an internal command that only a node can start. Run "
                    + "'martlet server' instead.")
            return 1
        }
        guard mt_exit_with_parent(input.parent, label) == 0 else {
            return 1
        }
        LoggingSystem.bootstrap(format: input.logFormat)
        let log = Logger(label: label)
        yieldToBroker(log)
        limitMemory(to: input.memoryMax, log)
        // Keep the signal handlers installed: Ctrl-C reaches the child too, and the node's SIGTERM
        // that follows must not interrupt its shutdown.
        let stopRequested = DispatchSemaphore(value: 0)
        _ = TerminationWatch { stopRequested.signal() }
        do {
            let stop = try input.settings.start()
            stopRequested.wait()
            blocking { await stop() }
            return 0
        } catch {
            log.error("\(name) failed to start: \(error.reason)")
            return 1
        }
    }

    /// Sets a memory limit for this child process, and makes it the OOM killer's first choice. This
    /// covers a child that allocates faster than the supervisor's periodic check, and a machine or
    /// container that runs out of memory first.
    private static func limitMemory(to bytes: Int, _ log: Logger) {
        // As in the node: each arena keeps the memory of its threads' largest request.
        mt_limit_arenas(Int32(System.coreCount) + 2)
        let maxThreads = 4 * System.coreCount + 128
        let error = mt_limit_memory(UInt64(bytes), UInt64(maxThreads))
        if error != 0 {
            let reason = String(cString: strerror(error))
            log.warning("cannot limit the memory of \(name): \(reason)")
        }
        let score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC)
        defer { if score >= 0 { close(score) } }
        if score < 0 || write(score, "1000", 4) < 0 {
            let reason = String(cString: strerror(errno))
            log.warning("cannot make \(name) the first choice of the OOM killer: \(reason)")
        }
    }
}

/// Lowers this process's priority, so that a broker on the same cores is scheduled first (ADR 22).
/// Call it before other threads are started: they inherit the setting.
package func yieldToBroker(_ log: Logger) {
    // Set a niceness of 5, which leaves this process a quarter of a core that it shares with a busy
    // broker thread. Also set a long time slice (10 ms), so that a waking broker thread preempts
    // it.
    let error = mt_schedule_thread(5, 10_000_000)
    guard error != 0 else { return }
    let reason = String(cString: strerror(error))
    log.warning("cannot lower the priority of this process: \(reason)")
}
