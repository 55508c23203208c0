import KafkaWire

/// A truncation that keeps the removed records in a set-aside directory.
///
/// The owner creates it under the log's lock, calls `copy` without the lock, and passes it to
/// `PartitionLog.truncate(_:)`. No append, flush or other truncation may run in between.
package struct SetAsideTruncation {
    /// The offsets that are set aside.
    package let offsets: Range<Offset>
    /// The removed part of the segment that the log keeps, and that segment's base offset.
    fileprivate let tail: FileSlice
    fileprivate let base: Offset
    fileprivate var files: SetAsideFiles

    /// Durably copies the records that cannot be moved with a whole file. Blocks.
    package mutating func copy() throws(LogError) {
        do throws(FileError) {
            try files.copy(tail, ofSegment: base, behind: offsets.lowerBound)
            try files.sync()
        } catch {
            throw .io(error)
        }
    }
}

extension PartitionLog {
    /// Plans to set aside the local records from `offset`. Returns `nil` if there are none.
    package func planSetAside(from offset: Offset) throws(LogError) -> SetAsideTruncation? {
        try reading { () throws(FileError) in
            let end = try self.end(cutAt: max(offset, localStartOffset))
            guard end < logEndOffset else { return nil }
            let index = segmentIndex(of: end)
            let segment = segments[index]
            let first = try firstRemoved(from: end, inSegment: index)
            guard first != nil || segments[(index + 1)...].contains(where: { $0.size > 0 }) else {
                return nil
            }
            let position = first?.position ?? segment.size
            return SetAsideTruncation(
                offsets: end..<logEndOffset,
                tail: FileSlice(
                    file: try segment.file(), position: position, count: segment.size - position),
                base: segment.baseOffset,
                files: SetAsideFiles(directory: directory, fileSystem: fileSystem))
        }
    }

    /// Truncates the log like `truncate(to:)`, but moves the later segments beside the copy.
    package func truncate(_ planned: SetAsideTruncation) throws(LogError) -> SetAside? {
        var files: SetAsideFiles? = planned.files
        // Retention may have deleted the copied segment meanwhile.
        try cut(at: max(planned.offsets.lowerBound, segments[0].baseOffset), into: &files)
        return files?.result
    }
}
