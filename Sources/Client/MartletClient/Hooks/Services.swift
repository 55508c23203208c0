public import ServiceLifecycle

/// Conformances to `Service` (swift-service-lifecycle). Each client runs until graceful shutdown or
/// task cancellation, and then calls `close`.
///
///     let group = ServiceGroup(services: [producer, consumer, birds], logger: logger)
///     try await group.run()
///
/// The group stops its services in reverse order. A loop over `consumer.records` in `birds` ends
/// first, then the consumer commits, and then the producer flushes.
extension Producer: Service {
    /// Waits for shutdown, then flushes the buffered records and closes the connections.
    ///
    /// - Throws: the same errors as `close`.
    public func run() async throws {
        await waitForEnd()
        try await close()
    }
}

extension Consumer: Service {
    /// Waits for shutdown, then commits if auto-commit is enabled, leaves the group and closes the
    /// connections. Any iteration over the records ends.
    public func run() async throws {
        await waitForEnd()
        await close()
    }
}

extension ShareConsumer: Service {
    /// Waits for shutdown, then closes the consumer. A service that calls `process` does not need
    /// this, and should not use it, because it does not wait for handlers.
    ///
    /// - Throws: the same errors as `close`.
    public func run() async throws {
        await waitForEnd()
        try await close()
    }
}

extension Admin: Service {
    /// Waits for shutdown, then closes the connections.
    public func run() async throws {
        await waitForEnd()
        await close()
    }
}

private func waitForEnd() async {
    // Treat cancellation like graceful shutdown, so that the client is closed in both cases.
    try? await gracefulShutdown()
}
