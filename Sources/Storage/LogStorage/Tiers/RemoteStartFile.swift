import KafkaWire

/// `remote-log-start-checkpoint`: the log start offset of a tiered log, in the partition's
/// directory. It is a checkpoint (`CheckpointText`) with one entry.
///
/// The file is durable before local retention deletes the first segment, so its presence marks a
/// log whose earliest records may exist only in the remote store. Apache Kafka ignores it.
enum RemoteStartFile {
    static let name = "remote-log-start-checkpoint"

    /// A write of the file or, without `start`, its removal along with `RemoteHeadMarker`.
    struct Change: Sendable {
        let directory: String
        let start: Offset?

        /// Applies the change, which is durable once the directory is synced.
        func apply(_ fileSystem: any FileSystem) throws(FileError) {
            let path = SmallFile.path(directory, RemoteStartFile.name)
            if let start {
                let text = CheckpointText.text(["\(start)"])
                try fileSystem.replaceFile(path, with: Array(text.utf8))
            } else {
                try RemoteHeadMarker.remove(in: directory, fileSystem)
                try fileSystem.removeTree(path)
            }
        }
    }

    /// Returns the stored offset, or `nil` if the file does not exist.
    static func read(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> Offset? {
        let path = SmallFile.path(directory, name)
        guard let bytes = try SmallFile.read(path, in: fileSystem) else { return nil }
        let offsets = try CheckpointText.entries(bytes, path: path, form: "offset") {
            fields -> Offset? in
            guard fields.count == 1, let offset = Int64(fields[0]), offset >= 0 else { return nil }
            return Offset(offset)
        }
        guard offsets.count == 1 else {
            throw .corrupt(path: path, reason: "expected one offset, got \(offsets.count)")
        }
        return offsets[0]
    }
}
