import LogStorage

/// One of a node's remote stores.
package enum StoreRole: Sendable, Hashable {
    /// The cluster's own store (`martlet.remote.storage`).
    case own
    /// Another cluster's store, which is only read (`martlet.remote.source`).
    case source
}

/// Sends typed requests to one store through a `StoreScheduler`. `StoreRequest` describes each.
package struct StoreClient {
    /// Receives the result of a request.
    package typealias Then<Value> = (Result<Value, StoreError>) -> Void

    package let scheduler: StoreScheduler
    package let role: StoreRole

    /// Writes an object.
    package func put(_ key: String, _ parts: [ObjectPart], then: @escaping Then<Void>) {
        send(.put(key, parts), then) { _ in () }
    }

    /// Reads an object or a range of it into memory.
    package func get(_ key: String, range: Range<Int>? = nil, then: @escaping Then<[UInt8]>) {
        send(.get(key, range), then) { if case .bytes(let bytes) = $0 { bytes } else { nil } }
    }

    /// Writes a range of an object to a file.
    package func download(
        _ key: String, range: Range<Int>, into file: any StorageFile, at position: Int = 0,
        then: @escaping Then<Void>
    ) {
        send(.download(key, range, into: file, at: position), then) { _ in () }
    }

    /// Lists the objects whose keys begin with `prefix`.
    package func list(_ prefix: String, then: @escaping Then<[ListedObject]>) {
        send(.list(prefix), then) { if case .objects(let objects) = $0 { objects } else { nil } }
    }

    /// Lists the prefixes that extend `prefix` up to and including the next `/`.
    package func listFolders(_ prefix: String, then: @escaping Then<[String]>) {
        send(.listFolders(prefix), then) { if case .folders(let all) = $0 { all } else { nil } }
    }

    /// Deletes objects.
    package func delete(_ keys: [String], then: @escaping Then<Void>) {
        send(.delete(keys), then) { _ in () }
    }

    private func send<Value>(
        _ request: StoreRequest, _ then: @escaping Then<Value>,
        value: @escaping (StoreResponse) -> Value?
    ) {
        scheduler.send(request, to: role) { outcome in
            then(
                outcome.map { response in
                    guard let value = value(response) else {
                        preconditionFailure("the store returned the response to another request")
                    }
                    return value
                })
        }
    }
}
