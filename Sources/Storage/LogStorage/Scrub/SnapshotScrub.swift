import KafkaRecords

/// Verifies a snapshot of the metadata log (KIP-630) without loading it: its batches must have the
/// right checksums, and end with a control batch, the footer.
package final class SnapshotScrub {
    private let reader: UncachedReader
    private var position = 0
    private var endsWithFooter = false
    /// Describes the damage, once `step` has returned `false`. A removed file counts as damaged.
    package private(set) var damage: String?

    /// Performs no I/O.
    package init(path: String, in fileSystem: any FileSystem) {
        reader = UncachedReader(path, in: fileSystem)
    }

    /// The number of bytes requested from the disk so far.
    package var bytesRead: Int { reader.bytesRead }

    /// Verifies the batches of about one read. Returns whether more remain.
    ///
    /// - Throws: an error that is not evidence of damage.
    package func step() throws(FileError) -> Bool {
        do throws(FileError) {
            let size = try reader.size()
            let limit = min(size, position + UncachedReader.chunkBytes)
            while position < limit {
                guard let header = try reader.header(at: position),
                    try reader.hasValidCRC(header, at: position)
                else {
                    throw .damage(in: reader.path, "the batch at position \(position) is invalid")
                }
                endsWithFooter = header.isControl && position > 0
                position += header.sizeInBytes
            }
            if position < size { return true }
            if !endsWithFooter { damage = "the snapshot has no footer" }
        } catch {
            guard reader.isDamage(error) else { throw error }
            damage = error.message
        }
        return false
    }
}
