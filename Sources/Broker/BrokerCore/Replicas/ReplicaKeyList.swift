/// A set of replica keys in insertion order.
struct ReplicaKeyList {
    private(set) var keys: [ReplicaKey] = []
    private var members: Set<ReplicaKey> = []

    var isEmpty: Bool { keys.isEmpty }

    func contains(_ key: ReplicaKey) -> Bool { members.contains(key) }

    /// Appends a key unless it is already present.
    mutating func append(_ key: ReplicaKey) {
        if members.insert(key).inserted { keys.append(key) }
    }

    /// Removes and returns the keys that satisfy the predicate, in insertion order.
    mutating func removeAll(where shallGo: (ReplicaKey) -> Bool) -> [ReplicaKey] {
        var gone: [ReplicaKey] = []
        keys.removeAll { key in
            guard shallGo(key) else { return false }
            gone.append(key)
            return true
        }
        for key in gone { members.remove(key) }
        return gone
    }

    /// Removes and returns all keys, in insertion order.
    mutating func takeAll() -> [ReplicaKey] {
        defer { self = ReplicaKeyList() }
        return keys
    }
}
