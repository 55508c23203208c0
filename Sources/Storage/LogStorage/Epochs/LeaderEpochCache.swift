import KafkaWire

/// The start offset of each leader epoch in this log (KIP-101), stored in
/// `leader-epoch-checkpoint`.
///
/// Both epochs and start offsets are strictly increasing.
package struct LeaderEpochCache: Equatable, Sendable {
    package typealias Entry = EpochStart
    package private(set) var entries: [Entry] = []

    static let fileName = "leader-epoch-checkpoint"

    init() {}

    /// Keeps the part of `history` that covers the offsets from `start` up to `end`.
    init(_ history: [Entry], from start: Offset, upTo end: Offset) {
        for entry in history { assign(entry.epoch, at: entry.startOffset) }
        truncate(fromStart: start)
        truncate(fromEnd: end)
    }

    var latest: LeaderEpoch { entries.last?.epoch ?? .none }

    /// Records that `epoch` starts at `offset`, unless it started earlier. Conflicting entries are
    /// removed. Returns whether anything changed.
    @discardableResult
    mutating func assign(_ epoch: LeaderEpoch, at offset: Offset) -> Bool {
        guard epoch > .none else { return false }
        if let last = entries.last, last.epoch == epoch, offset >= last.startOffset {
            return false
        }
        while let last = entries.last, last.epoch >= epoch || last.startOffset >= offset {
            entries.removeLast()
        }
        entries.append(Entry(epoch: epoch, startOffset: offset))
        return true
    }

    /// Removes the epochs that start at or after `offset`. Returns whether anything changed.
    @discardableResult
    mutating func truncate(fromEnd offset: Offset) -> Bool {
        let kept = entries.partitionPoint { $0.startOffset < offset }
        guard kept < entries.count else { return false }
        entries.removeLast(entries.count - kept)
        return true
    }

    /// Removes the epochs that ended at or before `offset`, and moves the start of the earliest
    /// remaining epoch to `offset`. Returns whether anything changed.
    @discardableResult
    mutating func truncate(fromStart offset: Offset) -> Bool {
        guard let index = index(of: offset), entries[0].startOffset < offset else { return false }
        entries.removeFirst(index)
        entries[0].startOffset = offset
        return true
    }

    mutating func removeAll() { entries.removeAll() }

    /// Returns the epoch of the record at `offset`, or `.none` if the offset precedes all known
    /// epochs.
    package func epoch(of offset: Offset) -> LeaderEpoch {
        index(of: offset).map { entries[$0].epoch } ?? .none
    }

    /// Returns the index of the last epoch that starts at or before `offset`.
    private func index(of offset: Offset) -> Int? {
        let count = entries.partitionPoint { $0.startOffset <= offset }
        return count > 0 ? count - 1 : nil
    }

    /// Returns the largest epoch not above `preferred` and its end offset, or (-1, -1) if unknown.
    func endOffset(for preferred: LeaderEpoch, logEnd: Offset) -> (LeaderEpoch, Offset) {
        guard preferred != .none else { return (.none, Offset(-1)) }
        if preferred == latest { return (preferred, logEnd) }
        let next = entries.partitionPoint { $0.epoch <= preferred }
        guard next < entries.count else { return (.none, Offset(-1)) }
        // An epoch older than the log's first epoch ends where that first epoch starts.
        if next == 0 { return (preferred, entries[0].startOffset) }
        return (entries[next - 1].epoch, entries[next].startOffset)
    }
}

/// The file format: a checkpoint with one `epoch offset` line per entry.
extension LeaderEpochCache {
    package var text: String {
        CheckpointText.text(entries.map { "\($0.epoch) \($0.startOffset)" })
    }

    /// Parses the file's bytes. `path` is used only in error messages.
    package init(parsing bytes: [UInt8], path: String) throws(LogDirectoryError) {
        let entries = try CheckpointText.entries(bytes, path: path, form: "epoch offset") {
            fields -> Entry? in
            guard fields.count == 2, let epoch = Int32(fields[0]), let start = Int64(fields[1])
            else { return nil }
            return Entry(epoch: LeaderEpoch(epoch), startOffset: Offset(start))
        }
        for entry in entries { assign(entry.epoch, at: entry.startOffset) }
    }

    /// Reads the epochs of the log in `directory`. The cache is empty if the file does not exist.
    ///
    /// - Throws: `corrupt` with the file and the malformed line. A log that lost its epochs would
    ///   let followers keep records that no other replica has.
    static func read(
        _ directory: String, _ fileSystem: any FileSystem
    ) throws(LogError) -> LeaderEpochCache {
        do throws(LogDirectoryError) {
            let path = SmallFile.path(directory, fileName)
            guard let bytes = try SmallFile.read(path, in: fileSystem) else {
                return LeaderEpochCache()
            }
            return try LeaderEpochCache(parsing: bytes, path: path)
        } catch {
            throw LogError(error)
        }
    }
}
