/// The unauthenticated connections of an event loop. Beyond the limit, the connection that has been
/// idle longest is evicted.
struct Newcomers {
    private var waiting: [(id: ConnectionID, lastHeard: Int64)] = []
    /// This loop's share of `martlet.unauthenticated.connections.max`.
    let room: Int

    init(room: Int) { self.room = room }

    /// Adds a new connection.
    ///
    /// - Returns: the connection to close to make room for it, if any.
    mutating func came(_ id: ConnectionID, now: ClockReading) -> ConnectionID? {
        waiting.append((id, now.monotonicNs))
        guard waiting.count > room else { return nil }
        let silent = waiting.indices.min { waiting[$0].lastHeard < waiting[$1].lastHeard }
        return silent.map { waiting.remove(at: $0).id }
    }

    /// Records that a client has made progress in its authentication.
    mutating func wentOn(_ id: ConnectionID, now: ClockReading) {
        guard let index = waiting.firstIndex(where: { $0.id == id }) else { return }
        waiting[index].lastHeard = now.monotonicNs
    }

    /// Removes a connection that has authenticated or closed.
    mutating func left(_ id: ConnectionID) { waiting.removeAll { $0.id == id } }
}
