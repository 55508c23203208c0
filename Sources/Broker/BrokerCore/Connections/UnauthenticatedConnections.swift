import KafkaWire

/// The unauthenticated connections of an event loop. Beyond the limit, the connection that has been
/// idle longest is evicted.
struct UnauthenticatedConnections {
    private var waiting: [(id: ConnectionID, lastActive: Int64)] = []
    /// This loop's share of `martlet.unauthenticated.connections.max`.
    let capacity: Int

    init(capacity: Int) { self.capacity = capacity }

    /// Adds a new connection.
    ///
    /// - Returns: the connection to close to make room for it, if any.
    mutating func add(_ id: ConnectionID, now: ClockReading) -> ConnectionID? {
        waiting.append((id, now.monotonicNs))
        guard waiting.count > capacity else { return nil }
        let idlest = waiting.indices.min { waiting[$0].lastActive < waiting[$1].lastActive }
        return idlest.map { waiting.remove(at: $0).id }
    }

    /// Records that a client has made progress in its authentication.
    mutating func recordProgress(of id: ConnectionID, now: ClockReading) {
        guard let index = waiting.firstIndex(where: { $0.id == id }) else { return }
        waiting[index].lastActive = now.monotonicNs
    }

    /// Removes a connection that has authenticated or closed.
    mutating func remove(_ id: ConnectionID) { waiting.removeAll { $0.id == id } }
}
