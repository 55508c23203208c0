/// The reads that have met a bad block while one log was being opened.
public struct UnreadableFiles {
    private var failed: Set<String> = []
    /// Describes the files that were removed, because the log's records determine their contents.
    private(set) var removed: [String] = []

    public init() {}

    /// Returns whether to open the log again after `error`. Each file is read a second time, and
    /// an index or a producer snapshot is then removed, so that recovery rebuilds it.
    mutating func permitsRetry(
        after error: FileError, _ fileSystem: any FileSystem
    ) throws(LogError) -> Bool {
        guard error.isUnreadable else { return false }
        if failed.insert(error.path).inserted { return true }
        guard !removed.contains(error.description), let file = SegmentFileName(path: error.path),
            file.kind != .log, file.state == .live
        else { return false }
        let directory = SmallFile.parent(of: error.path)
        do throws(FileError) {
            // Only a missing offset index starts the recovery that rebuilds a transaction index.
            if file.kind != .producerSnapshot {
                let index = SegmentFileName(baseOffset: file.baseOffset, kind: .offsetIndex)
                try fileSystem.removeTree(SmallFile.path(directory, index.text))
                try fileSystem.syncDirectory(directory)
            }
            try fileSystem.removeTree(error.path)
        } catch {
            throw .io(error)
        }
        removed.append(error.description)
        return true
    }
}

extension SegmentFileName {
    /// Parses the last component of a path.
    init?(path: String) {
        guard let name = path.split(separator: "/").last else { return nil }
        self.init(String(name))
    }
}
