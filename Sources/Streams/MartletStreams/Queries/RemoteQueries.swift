import ClientCore
public import StreamsCore

/// Key queries that are routed to the instance that owns the key.
///
///     let count = try await application.value(of: "swift", in: words, from: .owner)
///     let soon = try await application.value(
///         of: "swift", in: words, from: .copy(behind: .seconds(10)))
///
/// Queried instances need `server` in their settings. The calling instance must be running too,
/// because it learns the other endpoints from the group.
extension StreamsApplication {
    /// Returns the value of a key in a table or aggregate, or `nil` if it has none.
    ///
    /// - Throws: `QueryError`, which names an unreachable instance; `StateStorageError` for an
    ///   unknown store.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>, from source: AnswerSource
    ) async throws -> Value? {
        let (keys, values) = store.formats
        let key = try keys.bytes(key)
        let answer = try await ask(.value(key: key), key, store.name, source)
        return try answer.entries.first.map { try values.value($0.value) }
    }

    /// Returns the value of a key in a versioned table at a time in ms since the epoch.
    ///
    /// - Throws: the same errors as `value(of:in:from:)`.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>, asOf time: Int64, from source: AnswerSource
    ) async throws -> Value? {
        let (keys, values) = store.formats
        let key = try keys.bytes(key)
        let answer = try await ask(.earlier(key: key, time: time), key, store.name, source)
        return try answer.entries.first.map { try values.value($0.value) }
    }

    /// Returns a key's windowed results, oldest first.
    ///
    /// - Throws: the same errors as `value(of:in:from:)`.
    public func windows<Key, Value>(
        of key: Key, in store: Store<Key, Value>, from source: AnswerSource
    ) async throws -> [(window: Window, value: Value)] {
        let (keys, values) = store.formats
        let key = try keys.bytes(key)
        let answer = try await ask(.windows(key: key), key, store.name, source)
        return try answer.entries.map { ($0.window, try values.value($0.value)) }
    }

    private func ask(
        _ query: StateQuery, _ key: [UInt8], _ state: String, _ source: AnswerSource
    ) async throws -> StateQueryResult {
        guard let part = topology.part(keeping: state) else {
            throw StateStorageError("topology \(topology.name) has no state store named \(state)")
        }
        let id = TaskID(part: part.number, partition: try peers.partition(of: key, in: part))
        if let task = registry.task(id), task.isFresh(enough: source.staleness) {
            return try task.ask { try $0.answer(query, in: state) }
        }
        var failure = QueryError.unassigned(id)
        for address in peers.addresses(of: id, part, copies: source.staleness != nil) {
            do throws(QueryError) {
                return try await PeerCall(address: address, secret: settings.server?.secret)
                    .ask(query, in: state, of: id, staleness: source.staleness)
            } catch {
                // Keep the first error, the owner's: an unreachable owner is more informative than
                // a stale standby.
                if failure == .unassigned(id) { failure = error }
            }
        }
        throw failure
    }
}
