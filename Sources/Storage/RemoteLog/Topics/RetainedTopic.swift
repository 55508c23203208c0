import KafkaWire

/// The objects that keep a topic in the store although the cluster does not have it (ADR 62).
package struct RetainedTopic: Equatable, Sendable {
    /// One object, as its key describes it.
    package enum Entry: Hashable, Sendable {
        /// A `ClusterBackup` at this metadata offset that has only the deleted topic.
        case definition(offset: Int64)
        /// The remaining grace period of a deleted topic. The lowest value counts.
        case grace(ms: Int64)
        /// The remaining time in which a restore may create the topic. The lowest value counts.
        case pending(ms: Int64)
        /// A restored topic whose catalogs may name this topic's segments.
        case sharedWith(KafkaUUID)

        /// Parses the two fields of a key's last component.
        init?(kind: Substring, value: Substring) {
            let number = Int64(value).flatMap { $0 >= 0 ? $0 : nil }
            switch (kind, number, KafkaUUID(String(value))) {
            case ("definition", let offset?, _): self = .definition(offset: offset)
            case ("grace", let ms?, _): self = .grace(ms: ms)
            case ("pending", let ms?, _): self = .pending(ms: ms)
            case ("shared", _, let id?): self = .sharedWith(id)
            default: return nil
            }
        }

        /// Returns the object's key.
        package func key(of topicID: KafkaUUID) -> String {
            let name =
                switch self {
                case .definition(let offset): "definition.\(offset)"
                case .grace(let ms): "grace.\(ms)"
                case .pending(let ms): "pending.\(ms)"
                case .sharedWith(let id): "shared.\(id)"
                }
            return RetainedTopic.prefix + "\(topicID)/" + name
        }
    }

    package static let prefix = ClusterObjects.prefix + "retained/"

    /// The objects, in key order.
    package internal(set) var entries: [Entry] = []

    /// The remaining grace period in ms; `nil` if the topic was not deleted with one.
    package var graceMs: Int64? { graces.min() }

    /// The values of the `grace` entries.
    var graces: [Int64] { entries.compactMap { if case .grace(let ms) = $0 { ms } else { nil } } }

    /// The values of the `pending` entries.
    var pendings: [Int64] {
        entries.compactMap { if case .pending(let ms) = $0 { ms } else { nil } }
    }

    /// The topics of the `sharedWith` entries.
    var dependents: [KafkaUUID] {
        entries.compactMap { if case .sharedWith(let id) = $0 { id } else { nil } }
    }

    /// The newest `definition` entry.
    var definition: Entry? {
        let offsets: [Int64] = entries.compactMap {
            if case .definition(let offset) = $0 { offset } else { nil }
        }
        return offsets.max().map(Entry.definition)
    }
}

extension StoreClient {
    /// Writes an entry that has no content, and then deletes the entries that it replaces.
    func put(
        _ entry: RetainedTopic.Entry, of id: KafkaUUID, replacing old: [RetainedTopic.Entry] = [],
        then: @escaping Then<Void>
    ) {
        put(entry.key(of: id), [.bytes(ClusterObjects.marker)]) { result in
            result.continuing(then) {
                deleteIfAny(old.filter { $0 != entry }.map { $0.key(of: id) }, then: then)
            }
        }
    }

    /// Deletes objects, without a request if there are none.
    package func deleteIfAny(_ keys: [String], then: @escaping Then<Void>) {
        if keys.isEmpty { then(.success(())) } else { delete(keys, then: then) }
    }
}

/// Runs the steps in order, and stops at the first failure.
package func inSequence(
    _ steps: [(@escaping StoreClient.Then<Void>) -> Void], then: @escaping StoreClient.Then<Void>
) {
    inParallel(steps, limit: 1, { step, done in step(done) }, then: then)
}
