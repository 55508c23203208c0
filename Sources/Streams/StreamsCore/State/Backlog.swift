/// Committed changes that a storage does not have yet.
///
/// To write a key costs a page of the storage, whether the page gets one key or fifty. So the
/// changes of many commits are written together, and are read from here until then.
struct Backlog {
    private(set) var changes = StateChanges()
    /// For each stem the index of its last change.
    private var slots = HashedSlots()

    /// Bytes of memory, about.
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

    /// Keeps its memory for the next changes.
    mutating func removeAll() {
        changes.removeAll()
        slots.removeAll()
    }

    /// The index of the last change of a key with this stem.
    func last(of stem: Span<UInt8>) -> Int? {
        slots.count == 0 ? nil : slots.index(at: find(stem, Self.hash(stem)))
    }

    private static func hash(_ stem: Span<UInt8>) -> UInt32 { UInt32(Murmur3(of: stem).high >> 32) }

    /// The slot that a stem has, or would get.
    private func find(_ stem: Span<UInt8>, _ hash: UInt32) -> Int {
        slots.place(of: hash) { changes.withStem(at: $0) { $0.equals(stem) } }
    }
}
