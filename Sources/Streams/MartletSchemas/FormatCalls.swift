public import StreamsCore
import Synchronization

extension Format {
    /// Deserializes a key or value, and waits for the registry if its writer's schema is new.
    ///
    ///     for try await record in consumer.records {
    ///         guard let bytes = record.value else { continue }
    ///         print(try await orders.decode(bytes))
    ///     }
    ///
    /// - Throws: `FormatError` for invalid bytes or an unknown schema; `FormatPending` if no
    ///   registry responds, so that a later call may succeed; `CancellationError`.
    nonisolated(nonsending) public func decode(_ bytes: [UInt8]) async throws -> Value {
        while true {
            let wait = SchemaWait()
            do {
                return try SchemaWait.$current.withValue(wait) { try value(bytes) }
            } catch let error as FormatPending {
                guard await wait.waitForLookup() else { throw error }
                try Task.checkCancellation()
            }
        }
    }
}

/// Passes the lookup for which a format has thrown `FormatPending` to `Format.decode`. A format
/// that wraps others then needs no knowledge of it.
final class SchemaWait: Sendable {
    @TaskLocal static var current: SchemaWait?

    private let lookup = Mutex<AsyncStream<Never>?>(nil)

    /// Returns the continuation that the lookup must finish when it ends.
    func expectLookup() -> AsyncStream<Never>.Continuation {
        let (stream, continuation) = AsyncStream<Never>.makeStream()
        lookup.withLock { $0 = stream }
        return continuation
    }

    /// Waits for the end of the lookup, or a cancellation. Returns `false` if none was running.
    fileprivate func waitForLookup() async -> Bool {
        guard let stream = lookup.withLock({ $0 }) else { return false }
        for await _ in stream {}
        return true
    }
}
