import ClientCore
public import StreamsCore

/// Queries by key that go to the instance that has the key.
///
///     let count = try await application.value(of: "swift", in: words, from: .owner)
///     let soon = try await application.value(
///         of: "swift", in: words, from: .copy(behind: .seconds(10)))
///
/// Instances that are asked need `server` in their settings. Who asks has to run, too: the group
/// tells it where the others are.
extension StreamsApplication {
    /// The value of a key in a table or an aggregate; `nil` when it has none.
    ///
    /// - Throws: `QueryError`, which names the instance that is away; `StateStorageError` for a
    ///   state that there is not.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>, from source: AnswerSource
    ) async throws -> Value? {
        let (keys, values) = store.formats
        let key = try keys.bytes(key)
        let answer = try await ask(.value(key: key), key, store.name, source)
        return try answer.entries.first.map { try values.value($0.value) }
    }

    /// The value that a key of a versioned table had at a time, in ms since the epoch.
    ///
    /// - Throws: as for the latest value.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>, asOf time: Int64, from source: AnswerSource
    ) async throws -> Value? {
        let (keys, values) = store.formats
        let key = try keys.bytes(key)
        let answer = try await ask(.earlier(key: key, time: time), key, store.name, source)
        return try answer.entries.first.map { try values.value($0.value) }
    }

    /// The results that a key has in windows, the oldest first.
    ///
    /// - Throws: as for values.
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
    ) async throws -> StateAnswer {
        guard let part = topology.part(keeping: state) else {
            throw StateStorageError("\(topology.name) has no step that keeps the state \(state)")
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
                // The owner comes first: that it is away says more than that a copy is old.
                if failure == .unassigned(id) { failure = error }
            }
        }
        throw failure
    }
}
