/// Committed changes that have not been written to the storage yet.
///
/// A write costs a whole page, whether it changes one key or fifty. The changes of many commits are
/// therefore written together, and reads are served from here until then.
struct WriteBuffer {
    private(set) var changes = StateChanges()
    /// A hash index from each key, less any window suffix, to its last change.
    private var slots = HashedSlots()

    /// The approximate memory use in bytes.
    var size: Int { changes.isEmpty ? 0 : changes.size + slots.size }

    mutating func add(_ new: StateChanges) {
        let hashes = new.indices.map { new.withStem(at: $0, Self.hash) }
        for (index, hash) in hashes.enumerated() {
            slots.prefetch(hashes[min(index + stepsAhead, hashes.count - 1)])
            let place = new.withStem(at: index) { find($0, hash) }
            if let last = slots.index(at: place), changes.overwrite(last, with: index, of: new) {
                continue
            }
            changes.append(index, of: new)
            slots.set(changes.indices.count - 1, hash, at: place)
        }
    }

    /// Removes all changes but keeps the capacity.
    mutating func removeAll() {
        changes.removeAll()
        slots.removeAll()
    }

    /// Returns the index of the last buffered change to a key, given without any window suffix.
    func last(of stem: Span<UInt8>) -> Int? {
        slots.count == 0 ? nil : slots.index(at: find(stem, Self.hash(stem)))
    }

    private static func hash(_ stem: Span<UInt8>) -> UInt32 { UInt32(Murmur3(of: stem).high >> 32) }

    /// Returns the hash table slot of a key (without any window suffix), or the free slot that it
    /// would occupy.
    private func find(_ stem: Span<UInt8>, _ hash: UInt32) -> Int {
        slots.place(of: hash) { changes.withStem(at: $0) { $0.equals(stem) } }
    }
}
