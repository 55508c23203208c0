import KafkaWire

/// The topics that have objects in a store.
package struct StoredTopics: Sendable {
    /// The prefixes of each topic's objects: its catalogs first, then its segments.
    package private(set) var prefixes: [KafkaUUID: [String]] = [:]
    /// The names of the topics that have segments.
    package private(set) var names: [KafkaUUID: String] = [:]

    /// The topics' ids, ascending.
    package var ids: [KafkaUUID] { prefixes.keys.sorted() }

    /// The length of a topic id in a key.
    private static let idLength = 22

    /// Parses the top-level prefixes, and those below `BucketLayout.partitionsPrefix`.
    fileprivate init(catalogs: [String], topLevel: [String]) {
        let segments = topLevel.filter { $0.dropLast(Self.idLength + 1).hasSuffix("-") }
        for prefix in catalogs + segments {
            guard let id = KafkaUUID(String(prefix.dropLast().suffix(Self.idLength))) else {
                continue
            }
            prefixes[id, default: []].append(prefix)
            if !prefix.hasPrefix(BucketLayout.partitionsPrefix) {
                names[id] = String(prefix.dropLast(Self.idLength + 2))
            }
        }
    }
}

extension StoreClient {
    /// Lists the topics that have objects, with two listings.
    package func listTopics(then: @escaping Then<StoredTopics>) {
        listFolders(BucketLayout.partitionsPrefix) { result in
            result.continuing(then) { catalogs in
                listFolders("") { result in
                    then(result.map { StoredTopics(catalogs: catalogs, topLevel: $0) })
                }
            }
        }
    }

    /// Reads a claim; `nil` if it was deleted after it was listed.
    package func loadClaim(_ key: String, then: @escaping Then<Claim?>) {
        get(key) { result in
            if case .failure(let error) = result, error.kind == .notFound {
                return then(.success(nil))
            }
            then(result.tryMap { bytes throws(StoreError) in try Claim(decoding: bytes, key: key) })
        }
    }
}
