/// Finds the frames of a journal that replay must apply, and counts those that are lost.
struct JournalSurvey {
    /// The positions of the intact frames that no checkpoint covers, oldest first.
    let positions: [Int]
    /// The least number of such frames that were synced and cannot be read. The last write may be
    /// torn, so a frame counts only if the first block or a later frame shows that it was synced.
    let missing: Int

    /// - Throws: `inconsistent` if the log directory needs another journal.
    init(_ file: any StorageFile, size: Int, _ found: JournalSite.Found) throws(LogDirectoryError) {
        var frames: [(sequence: Int64, position: Int)] = []
        var damaged: Set<Int64> = []
        var lastSynced = Int64(0)
        var firstLive = Int64(1)
        var fileID: Int64?
        var position = 0
        while position < size {
            let frame = try JournalFrame.read(
                at: position, of: file, fileID: fileID, path: found.site.path)
            if let frame {
                guard frame.fileID == found.id ?? frame.fileID else { throw Self.mismatch(found) }
                fileID = frame.fileID
                if position > 0 { frames.append((frame.sequence, position)) }
                lastSynced = max(lastSynced, frame.sequence)
                firstLive = max(firstLive, frame.firstLive)
            } else if let fileID, let sequence = try Self.sequence(at: position, file, fileID) {
                damaged.insert(sequence)
            }
            position += JournalFrame.padded(frame?.bytes.count ?? 1)
        }
        let live = frames.filter { $0.sequence >= firstLive }.sorted(by: <)
        positions = live.map(\.position)
        guard fileID != nil else {
            // The first block is synced before any other is written.
            missing = size > JournalFrame.blockBytes || found.isRequired ? 1 : 0
            return
        }
        let expected = Int(max(0, lastSynced - firstLive + 1))
        let damagedEnd = max(0, damaged.count { $0 > lastSynced } - 1)
        missing = expected - Set(live.map(\.sequence)).count + min(damagedEnd, .max - expected)
    }

    private static func sequence(
        at position: Int, _ file: any StorageFile, _ fileID: Int64
    ) throws(LogDirectoryError) -> Int64? {
        do throws(FileError) {
            let header = try file.readBytes(at: position, count: JournalFrame.headerBytes)
            return JournalFrame.unverifiedSequence(header, fileID: fileID)
        } catch {
            throw .io(error)
        }
    }

    private static func mismatch(_ found: JournalSite.Found) -> LogDirectoryError {
        let remedy =
            found.site.isElsewhere
            ? "leave it as it is. Set martlet.journal.dirs to a directory with the right file, "
                + "which a mount may have hidden"
            : "move it away, and put the right file back. If Martlet 0.2.0 has written it, remove "
                + "\(found.site.markerPath) instead"
        return .inconsistent(
            "\(found.site.path) is another journal than the one that this log directory needs; "
                + remedy)
    }
}
