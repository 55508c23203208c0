/// The keys that were deleted lately in a topic with several partitions.
///
/// A key moves to another partition when the topic gains partitions, and partitions are read side
/// by side. So a key's delete can be read before its older value, which must not become a row then.
/// A delete is kept until the table has all records that existed when it was read.
final class DeletedKeys {
    private struct Generation {
        var keys: KeyIndex
        /// The positions from which its deletes were read.
        let start: [LogPosition]
        /// The topic's end after its last delete was read; nil for the current generation.
        var end: TopicExtent?
    }

    /// The current generation, and before it at most one other.
    private var generations: [Generation]
    private let memory: any TableMemory

    init(from start: [LogPosition], memory: any TableMemory) {
        self.memory = memory
        generations = [Generation(keys: KeyIndex(seed: 0, memory: memory), start: start)]
    }

    /// The offsets from which the deletes can be read again; empty if there are none.
    var offsets: [Int64] { generations.first { $0.keys.count > 0 }?.start.map(\.offset) ?? [] }

    /// Returns whether the key was deleted after a record of it.
    func hides(_ row: KeyIndex.Row, of hash: KeyIndex.Hash) -> Bool {
        generations.contains { $0.keys.row(hash).map { !row.replaces($0) } ?? false }
    }

    /// Adds a delete.
    ///
    /// - Throws: `WriterFailure` if that exceeds the memory for indexes.
    func add(_ delete: KeyIndex.Row, of hash: KeyIndex.Hash) throws(WriterFailure) {
        guard !hides(delete, of: hash) else { return }
        var entry = delete
        entry.file = 1
        try generations[generations.count - 1].keys.reserve(hash)
        generations[generations.count - 1].keys.set(entry, for: hash)
    }

    /// Forgets the deletes that no unread record can precede.
    ///
    /// - Parameter extent: the topic as it was after `positions` were reached.
    func advance(to positions: [LogPosition], in extent: TopicExtent) {
        generations.removeAll { $0.end?.lag(of: positions) == 0 }
        let isAtEnd = extent.lag(of: positions) == 0
        guard isAtEnd || generations.count == 1 else { return }
        generations[0].end = extent
        if isAtEnd { generations = [] }
        generations.append(Generation(keys: KeyIndex(seed: 0, memory: memory), start: positions))
    }
}
