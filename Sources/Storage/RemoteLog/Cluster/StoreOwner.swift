import KafkaText
import KafkaWire

/// The object that names the cluster to which a store belongs. It also carries the store's format
/// version.
package struct StoreOwner: Equatable, Sendable {
    package let token: OwnerToken
    package let clusterID: String
    /// The brokers to which a restore assigned replicas; empty in the first generation.
    package let brokers: [Int32]

    package init(token: OwnerToken, clusterID: String, brokers: [Int32] = []) {
        self.token = token
        self.clusterID = clusterID
        self.brokers = brokers
    }

    /// Parses the owner object of `token`.
    package init(decoding bytes: [UInt8], token: OwnerToken) throws(StoreError) {
        let object = try StoredJSON(decoding: bytes, key: ClusterObjects.key(of: token))
        self.init(
            token: token, clusterID: try object.string("clusterId"),
            brokers: try object.nodeIDs("brokers"))
    }

    /// The object's content.
    package var bytes: [UInt8] {
        StoredJSON.encode([
            ("clusterId", .string(clusterID)), ("brokers", .array(brokers.map { .integer($0) })),
        ])
    }
}

extension StoredJSON {
    /// Returns a member that is an array of distinct node ids.
    func nodeIDs(_ name: String) throws(StoreError) -> [Int32] {
        guard let elements = value[name]?.array else { throw invalid(name) }
        let ids = elements.compactMap { $0.int64.flatMap { Int32(exactly: $0) } }.filter { $0 >= 0 }
        guard Set(ids).count == elements.count else { throw invalid(name) }
        return ids
    }
}

extension StoreClient {
    /// Writes an owner object.
    package func put(_ owner: StoreOwner, then: @escaping Then<Void>) {
        put(ClusterObjects.key(of: owner.token), [.bytes(owner.bytes)], then: then)
    }

    /// Reads an owner object.
    package func loadOwner(_ token: OwnerToken, then: @escaping Then<StoreOwner>) {
        get(ClusterObjects.key(of: token)) { result in
            then(
                result.tryMap { bytes throws(StoreError) in
                    try StoreOwner(decoding: bytes, token: token)
                })
        }
    }

    /// Determines why a cluster does not own the store with these objects.
    package func conflict(
        in objects: ClusterObjects, clusterID: String, token: OwnerToken?,
        then: @escaping Then<OwnershipConflict>
    ) {
        guard let other = objects.owners.last(where: { $0 != token }) else {
            return then(.success(.missing))
        }
        loadOwner(other) { result in
            then(result.map { OwnershipConflict(clusterID: clusterID, token: token, owner: $0) })
        }
    }
}
