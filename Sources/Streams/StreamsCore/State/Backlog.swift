/// Committed changes that a storage does not have yet.
///
/// To write a key costs a page of the storage, whether the page gets one key or fifty. So the
/// changes of many commits are written together, and are read from here until then.
struct Backlog {
    private(set) var changes = StateChanges()
    /// For each stem its hash in the upper half, and the index of its last change plus one in the
    /// lower; zero where free. A power of two, at most half of them in use.
    private var slots = [UInt64](repeating: 0, count: 8)
    private var stems = 0

    /// Bytes of memory, about.
    var size: Int { changes.isEmpty ? 0 : changes.size + 8 * slots.count }

    mutating func add(_ new: StateChanges) {
        let hashes = new.indices.map { new.withStem(at: $0, Self.hash) }
        for (index, hash) in hashes.enumerated() {
            let later = hashes[min(index + stepsAhead, hashes.count - 1)]
            slots.prefetch(element: Int(later) & (slots.count - 1))
            let place = new.withStem(at: index) { find($0, hash) }
            if let last = change(at: place) {
                if changes.overwrite(last, with: index, of: new) { continue }
            } else {
                stems += 1
            }
            changes.append(index, of: new)
            slots[place] = hash << 32 | UInt64(changes.indices.count)
            if 2 * stems > slots.count { grow() }
        }
    }

    /// Keeps its memory for the next changes.
    mutating func removeAll() {
        changes.removeAll()
        for place in slots.indices { slots[place] = 0 }
        stems = 0
    }

    /// The index of the last change of a key with this stem.
    func last(of stem: Span<UInt8>) -> Int? {
        stems == 0 ? nil : change(at: find(stem, Self.hash(stem)))
    }

    private static func hash(_ stem: Span<UInt8>) -> UInt64 { Murmur3(of: stem).high >> 32 }

    private func change(at place: Int) -> Int? {
        slots[place] == 0 ? nil : Int(slots[place] & 0xFFFF_FFFF) - 1
    }

    /// The slot that a stem has, or would get.
    private func find(_ stem: Span<UInt8>, _ hash: UInt64) -> Int {
        var place = Int(hash) & (slots.count - 1)
        while let index = change(at: place) {
            if slots[place] >> 32 == hash, changes.withStem(at: index, { $0.equals(stem) }) {
                break
            }
            place = (place + 1) & (slots.count - 1)
        }
        return place
    }

    private mutating func grow() {
        let old = slots
        slots = [UInt64](repeating: 0, count: 2 * old.count)
        for slot in old where slot != 0 {
            var place = Int(slot >> 32) & (slots.count - 1)
            while slots[place] != 0 { place = (place + 1) & (slots.count - 1) }
            slots[place] = slot
        }
    }
}
