import BrokerCore
import Foundation
import KafkaWire
import Logging
import MartletServer
import Synchronization

/// An in-process broker for tests, on a free port and with its own data directory. It is a complete
/// node with its log on disk, and any Kafka client can connect to it at `bootstrap`.
///
///     let martlet = try await Martlet.run()
///     let producer = try Producer(bootstrap: martlet.bootstrap)
///
/// `stop` shuts the broker down and deletes its temporary directory. Releasing the last reference
/// does the same, on the thread that releases it.
public final class Martlet: Sendable {
    /// The settings of a test broker.
    public struct Options: Sendable {
        /// `num.partitions`: the number of partitions of auto-created topics.
        public var defaultPartitions: Int32 = 1
        /// `broker.id`
        public var nodeID: Int32 = 1
        /// The data directory; `nil` for a temporary one. A directory given here is not deleted.
        public var directory: String?

        public init() {}
    }

    /// The broker of the current test, for tests with the `.martlet` trait.
    @TaskLocal public static var current: Martlet?

    private let server: Server
    private let directory: String
    private let isTemporary: Bool
    private let isStopped = Atomic(false)

    /// Starts a broker, and returns once it is ready to serve.
    ///
    /// - Throws: any error that prevents the node from starting, such as an unwritable directory.
    public static func run(
        _ configure: (inout Options) -> Void = { _ in }
    ) async throws -> Martlet {
        var options = Options()
        configure(&options)
        let chosen = options
        return try await onThread { try Martlet(chosen) }
    }

    private init(_ options: Options) throws {
        isTemporary = options.directory == nil
        directory =
            options.directory
            ?? FileManager.default.temporaryDirectory
            .appendingPathComponent("martlet-\(UUID().uuidString)").path
        let listener = NodeOptions.Listener(name: "PLAINTEXT", host: "127.0.0.1", port: 0)
        var node = NodeOptions(
            nodeID: BrokerID(options.nodeID), logDirectories: [directory], listeners: [listener],
            controllerListener: .init(name: "CONTROLLER", host: "127.0.0.1", port: 9093))
        node.defaultPartitions = options.defaultPartitions
        server = try Server.start(
            ServerConfiguration(
                node: node, bindings: [Binding(name: "PLAINTEXT", host: "127.0.0.1", port: 0)],
                networkThreads: 1, ioThreads: 1),
            logger: Logger(label: "martlet") { _ in SwiftLogNoOpLogHandler() })
    }

    /// `host:port`, for `bootstrap.servers`.
    public var bootstrap: String { "127.0.0.1:\(server.listeners[0].port)" }

    /// Shuts the broker down cleanly and deletes its directory if that is temporary. Later calls do
    /// nothing.
    public func stop() async throws { try await Self.onThread { try self.stopNow() } }

    private func stopNow() throws {
        guard !isStopped.exchange(true, ordering: .relaxed) else { return }
        defer { if isTemporary { try? FileManager.default.removeItem(atPath: directory) } }
        try server.stop()
    }

    deinit { try? stopNow() }

    /// Runs `body` on a new thread. Starting and stopping block, and must not occupy one of the few
    /// Swift concurrency or Dispatch threads, which the awaited work may need.
    private static func onThread<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread { continuation.resume(with: Result { try body() }) }
        }
    }
}
