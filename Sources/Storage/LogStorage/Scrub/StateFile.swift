import KafkaWire

/// A file without a checksum that only startup reads, and whose contents an open log has in memory.
/// Damage to it would otherwise cost the whole replica at the next restart.
package struct StateFile: Equatable {
    fileprivate enum Contents: Equatable {
        case topicID(KafkaUUID)
        case epochs(LeaderEpochCache)
    }

    package let path: String
    fileprivate let contents: Contents

    fileprivate var bytes: [UInt8] {
        switch contents {
        case .topicID(let id): PartitionMetadataFile.encode(id)
        case .epochs(let epochs): Array(epochs.text.utf8)
        }
    }

    /// Reads the file from the disk, and describes its damage, if any. Needs no lock.
    ///
    /// - Throws: an error that is not evidence of damage.
    package func damage(in fileSystem: any FileSystem) throws(FileError) -> String? {
        let reader = UncachedReader(path, in: fileSystem)
        do throws(FileError) {
            // Another program may have formatted the same contents differently.
            let count = min(try reader.size(), 2 * bytes.count + 4096)
            let found = try reader.withBytes(count, at: 0) { span in
                // The bytes are copied before the closure returns.
                unsafe span.withUnsafeBytes { unsafe Array($0) }
            }
            return difference(from: found)
        } catch {
            guard reader.isDamage(error) else { throw error }
            return error.message
        }
    }

    private func difference(from bytes: [UInt8]) -> String? {
        do {
            switch contents {
            case .topicID(let id):
                let found = try PartitionMetadataFile.decode(bytes, path)
                return found == id ? nil : "it has topic ID \(found) instead of \(id)"
            case .epochs(let epochs):
                let found = try LeaderEpochCache(parsing: bytes, path: path)
                return found == epochs ? nil : "its leader epochs differ from those of the log"
            }
        } catch {
            return "\(error)"
        }
    }
}

extension PartitionLog {
    /// The state files that a flush has written, and that have not changed since.
    package var stateFiles: [StateFile] {
        guard failure == nil, !isRetired, !config.isReadOnly, flushedOffset > .zero else {
            return []
        }
        var files: [(String, StateFile.Contents)] = []
        if let topicID, !unsynced.metadata {
            files.append((PartitionMetadataFile.fileName, .topicID(topicID)))
        }
        if !epochs.isUnsynced, !epochs.cache.entries.isEmpty {
            files.append((LeaderEpochCache.fileName, .epochs(epochs.cache)))
        }
        return files.map { StateFile(path: SmallFile.path(directory, $0), contents: $1) }
    }

    /// Durably rewrites one of `stateFiles`. No flush may be running.
    package func rewrite(_ file: StateFile) throws(FileError) {
        try fileSystem.replaceFile(file.path, with: file.bytes, syncingDirectory: directory)
    }
}
