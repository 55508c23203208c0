import KafkaWire

/// The unfinished records of each key in offset order. Only the first of a chain may be delivered.
///
/// Keys are represented by 64-bit hashes. A collision joins two chains, which costs parallelism but
/// never order.
struct KeyChains {
    private struct Link {
        enum Role: UInt8 {
            case head
            case follower
            /// Finished before its predecessor, so that the chain still passes through it.
            case finished
            case removed
        }
        let offset: Int64
        let hash: UInt64
        var nextOffset: Int64 = -1
        var role: Role
    }

    private struct Key: Hashable {
        let hash: UInt64

        /// The hash is already seeded and mixed, so `Dictionary` need not hash it again.
        func _rawHashValue(seed: Int) -> Int {
            Int(truncatingIfNeeded: ((hash ^ UInt64(truncatingIfNeeded: seed)) &* Self.odd) >> 24)
        }
        private static var odd: UInt64 { 0x9E37_79B9_7F4A_7C15 }
    }

    private var links: [Link] = []
    /// The offset of each chain's last record.
    private var tails: [Key: Int64] = [:]
    private var removedCount = 0

    /// The approximate memory use in bytes, including spare capacity.
    var memoryBytes: Int { links.count * 48 + tails.count * 32 }

    /// Appends a record, whose offset must be the highest so far. Returns whether it is the first
    /// of its chain.
    mutating func append(_ offset: Int64, hash: UInt64) -> Bool {
        let previous = tails.updateValue(offset, forKey: Key(hash: hash))
        if let previous { links[index(of: previous)].nextOffset = offset }
        links.append(Link(offset: offset, hash: hash, role: previous == nil ? .head : .follower))
        return previous == nil
    }

    /// Removes finished records, and appends the offsets that have become first to `freed`.
    mutating func finish(_ offsets: Range<Int64>, freed: inout [Int64]) {
        var position = index(of: offsets.lowerBound)
        while position < links.count, links[position].offset < offsets.upperBound {
            switch links[position].role {
            case .head: if let next = removeHead(at: position) { freed.append(next) }
            case .follower: links[position].role = .finished
            case .finished, .removed: break
            }
            position += 1
        }
        guard removedCount > 1024, removedCount * 2 > links.count else { return }
        links = links.filter { $0.role != .removed }
        removedCount = 0
        if tails.capacity > 4096 + 8 * tails.count { tails = tails.filter { _ in true } }
    }

    private mutating func removeHead(at head: Int) -> Int64? {
        var position = head
        repeat {
            links[position].role = .removed
            removedCount += 1
            guard links[position].nextOffset >= 0 else {
                tails.removeValue(forKey: Key(hash: links[position].hash))
                return nil
            }
            position = index(of: links[position].nextOffset)
        } while links[position].role == .finished
        links[position].role = .head
        return links[position].offset
    }

    /// Returns the position of the first link at or after `offset`.
    private func index(of offset: Int64) -> Int {
        guard let last = links.last, offset <= last.offset else { return links.count }
        // The newest links usually have consecutive offsets.
        let guess = links.count - 1 - Int(last.offset - offset)
        if guess >= 0, links[guess].offset == offset { return guess }
        return links.partitionPoint { $0.offset < offset }
    }
}
