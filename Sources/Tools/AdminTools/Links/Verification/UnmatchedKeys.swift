/// Decides whether compaction explains the records that only one of two logs has.
///
/// It tracks a key from such a record until both logs share a later one. A key that is left at the
/// end has different final records, which is harmless in two cases: the log that lacks the newer
/// one has the key again beyond the compared range, or the key is deleted in both.
///
/// The memory is bounded: it tracks only the keys whose hashes are in a slice, which it halves
/// when it is full, and each further slice needs another pass. A tombstone that only one log has
/// needs a pass too, which finds whether the other log keeps an earlier value.
struct UnmatchedKeys {
    /// A key's final record in one log, if the other log ends with another.
    struct Mismatch: Equatable {
        let side: LinkSide
        let offset: Int64
        let isTombstone: Bool
    }

    /// The last records of a key that were seen; -1 for none.
    private struct Finals {
        var source: Int64 = -1
        var copy: Int64 = -1
        var sourceHasValue = false
        var copyHasValue = false

        var newer: LinkSide { source > copy ? .source : .copy }
    }

    /// The maximum number of keys in one pass.
    var maxKeys = Int.max
    private var slice = UInt64.min...UInt64.max
    private var keys: [UInt64: Finals] = [:]
    /// Whether this pass follows a fixed set of keys from the start of the logs.
    private var isTracing = false

    /// Whether the records that both logs have are irrelevant at present.
    var isEmpty: Bool { keys.isEmpty }

    /// Adds a committed record of one log, or of both if `side` is `nil`.
    mutating func add(key: [UInt8], offset: Int64, hasValue: Bool, onlyAt side: LinkSide?) {
        let hash = Self.hash(key)
        guard isTracing ? keys[hash] != nil : slice.contains(hash) else { return }
        guard isTracing || side != nil else { return keys[hash] = nil }
        var finals = keys[hash] ?? Finals()
        if side != .copy {
            finals.source = offset
            finals.sourceHasValue = hasValue
        }
        if side != .source {
            finals.copy = offset
            finals.copyHasValue = hasValue
        }
        keys[hash] = finals
        while keys.count > maxKeys, slice.lowerBound < slice.upperBound {
            let last = slice.lowerBound + (slice.upperBound - slice.lowerBound) / 2
            slice = slice.lowerBound...last
            keys = keys.filter { $0.key <= last }
        }
    }

    /// Returns whether a log lacks the final record of any key.
    func isIncomplete(_ side: LinkSide) -> Bool {
        keys.values.contains { $0.source != $0.copy && $0.newer != side }
    }

    /// Adds a committed record beyond the compared range, which replaces the key's earlier ones.
    mutating func replace(key: [UInt8], at side: LinkSide) {
        let hash = Self.hash(key)
        if keys[hash]?.newer == side.other { keys[hash] = nil }
    }

    /// Passes the unexplained records to `body`, in any order. Returns whether another pass is
    /// needed, which it then starts.
    ///
    /// - Parameter tracesTombstones: whether the range starts where the logs do.
    mutating func finishPass(tracesTombstones: Bool, _ body: (Mismatch) -> Void) -> Bool {
        var traced: [UInt64: Finals] = [:]
        for (hash, finals) in keys where finals.source != finals.copy {
            if finals.sourceHasValue || finals.copyHasValue {
                let hasValue = finals.newer == .source ? finals.sourceHasValue : finals.copyHasValue
                let offset = max(finals.source, finals.copy)
                body(Mismatch(side: finals.newer, offset: offset, isTombstone: !hasValue))
            } else if tracesTombstones, !isTracing, min(finals.source, finals.copy) < 0 {
                traced[hash] = Finals()
            }
        }
        keys = traced
        isTracing = !traced.isEmpty
        guard !isTracing, slice.upperBound < .max else { return isTracing }
        let first = slice.upperBound + 1
        slice = first...first + min(slice.upperBound - slice.lowerBound, .max - first)
        return true
    }

    /// The hash has a random key in each process, so producers cannot search for collisions.
    private static func hash(_ key: [UInt8]) -> UInt64 {
        var hasher = Hasher()
        // The buffer is used only inside the closure.
        key.withUnsafeBytes { hasher.combine(bytes: $0) }
        return UInt64(truncatingIfNeeded: hasher.finalize())
    }
}
