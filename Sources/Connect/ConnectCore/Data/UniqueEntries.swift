/// Collects map entries with unique keys. Switches from linear search to a hash index as it grows.
package struct UniqueEntries {
    package private(set) var entries: [ConnectMap.Entry] = []
    /// The hashes of the first 16 keys. The linear search for a duplicate compares these before it
    /// compares keys.
    private var hashes: [UInt32] = []
    private var indexes: [ConnectValue: Int] = [:]
    private static let few = 16

    package init() {}

    package mutating func set(_ key: ConnectValue, _ value: ConnectValue) {
        if entries.count < Self.few {
            let hash = key.javaHash
            for index in hashes.indices where hashes[index] == hash && entries[index].key == key {
                entries[index].value = value
                return
            }
            hashes.append(hash)
        } else {
            if indexes.isEmpty {
                for (index, entry) in entries.enumerated() { indexes[entry.key] = index }
            }
            if let index = indexes[key] {
                entries[index].value = value
                return
            }
            indexes[key] = entries.count
        }
        entries.append(ConnectMap.Entry(key, value))
    }
}
