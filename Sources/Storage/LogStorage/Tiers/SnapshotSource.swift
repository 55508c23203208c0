import KafkaRecords
import KafkaWire

/// Provides the producer snapshot at a segment boundary without the log's lock.
///
/// Crash recovery deletes snapshots, so one that is missing or corrupt is rebuilt from an earlier
/// snapshot and the batch headers that follow it.
package struct SnapshotSource: Sendable {
    /// The offset of the snapshot.
    package let offset: Offset
    let truncationCount: Int
    fileprivate let directory: String
    fileprivate let fileSystem: any FileSystem
    /// The snapshots at or below `offset`, ascending.
    fileprivate let snapshots: [Offset]
    /// The snapshots whose files may not be written yet.
    fileprivate let deferred: [Offset: ProducerStates]
    /// The segments below `offset`.
    fileprivate let segments: [CleanerSegment]
    /// Whether a snapshot file that is missing or unreadable is treated like a corrupt one.
    var skipsLostFiles = false
    /// Whether one of `segments` is damaged, so that the snapshot cannot be rebuilt.
    var followsDamage = false

    /// Returns the contents of the `.snapshot` file. Blocks.
    ///
    /// - Throws: an error with `isNotFound` if the log has changed meanwhile; retry with a new
    ///   source then.
    package func read() throws(FileError) -> [UInt8] {
        var table = ProducerTable(endOffset: .zero)
        for candidate in snapshots.reversed() {
            var found = ProducerTable(endOffset: candidate)
            guard let bytes = try readFile(candidate),
                (try? ProducerSnapshot.decode(bytes) { if candidate < offset { found.store($0) } })
                    != nil
            else { continue }
            if candidate == offset { return bytes }
            table = found
            break
        }
        if followsDamage {
            throw .damage(in: directory, "the segments below offset \(offset) need a repair first")
        }
        let start = table.endOffset
        let first = segments.lastIndex { $0.baseOffset <= start } ?? 0
        for found in segments[first...] {
            // A separate instance that reads only the `.log` file, and never the indexes.
            let segment = LogSegment(
                directory: directory, baseOffset: found.baseOffset, size: found.logBytes,
                modified: found.modified, indexIntervalBytes: 0, fileSystem: fileSystem, now: 0)
            try ProducerReplay.replay(segment, at: 0, from: start, upTo: offset, &table)
            table.forgetEnded(below: offset)
        }
        return ProducerSnapshot.encode(table.producers, count: table.producers.count)
    }

    private func readFile(_ snapshot: Offset) throws(FileError) -> [UInt8]? {
        if let states = deferred[snapshot] {
            return ProducerSnapshot.encode(states, count: states.count)
        }
        do throws(FileError) {
            let file = try fileSystem.open(SnapshotFiles.path(snapshot, in: directory), .read)
            return try file.readBytes(at: 0, count: min(try file.size, ProducerSnapshot.sizeLimit))
        } catch {
            guard skipsLostFiles, error.isLostData else { throw error }
            return nil
        }
    }
}

extension PartitionLog {
    /// Returns the source of the snapshot at `offset`, the base offset of a local segment.
    func snapshotSource(at offset: Offset) -> SnapshotSource {
        let first = segments[0].baseOffset
        return SnapshotSource(
            offset: offset, truncationCount: tier.truncationCount, directory: directory,
            fileSystem: fileSystem,
            snapshots: snapshots.offsets.filter { $0 >= first && $0 <= offset },
            deferred: snapshots.deferred,
            segments: segments[..<segmentIndex(of: offset)].map {
                CleanerSegment(baseOffset: $0.baseOffset, logBytes: $0.size, modified: $0.modified)
            })
    }

    /// Stores a rebuilt snapshot, unless the log has changed. The next flush syncs it.
    package func storeSnapshot(_ bytes: [UInt8], from source: SnapshotSource) throws(LogError) {
        let offset = source.offset
        guard source.truncationCount == tier.truncationCount, !snapshots.contains(offset),
            segments[segmentIndex(of: offset)].baseOffset == offset
        else { return }
        try failingLog { () throws(FileError) in try writeSnapshot(bytes, at: offset) }
    }
}
