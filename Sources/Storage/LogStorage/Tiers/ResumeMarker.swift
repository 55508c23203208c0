import KafkaWire

/// The state of a log that was created for a partition which may already have uploaded records
/// (ADR 62). A file in its directory keeps the state across restarts.
package enum ResumeMarker: Equatable, Sendable {
    /// The log was created empty, and has not been in sync yet.
    case empty
    /// The empty replica was elected, and must first resume from the store. It is stored as
    /// `empty`.
    case elected
    /// The log has only a part of the state that it has read from the store in this leader epoch.
    case partial(LeaderEpoch)
    /// The log needs nothing from the store, and only the file remains to be removed.
    case obsolete

    package static let fileName = "remote-resume"

    /// Whether the replica must neither lead nor follow.
    package var withholdsReplica: Bool { self != .empty && self != .obsolete }

    /// Creates a log's directory with only the marker in it.
    package static func create(in directory: String, _ files: any FileSystem) throws(LogError) {
        do throws(FileError) {
            try files.createDirectory(directory)
            try files.open(SmallFile.path(directory, fileName), .create).close()
            try files.syncDirectory(directory)
        } catch {
            throw .io(error)
        }
    }

    /// Completes a `create` that a crash has interrupted.
    package static func recover(in directory: String, _ files: any FileSystem) throws(LogError) {
        let names: [String]
        do throws(FileError) { names = try files.list(directory) } catch { throw .io(error) }
        if names.isEmpty { try create(in: directory, files) }
    }

    /// Returns the marker of a log that was just opened, if it has one.
    package static func read(of log: PartitionLog) throws(LogError) -> ResumeMarker? {
        let path = SmallFile.path(log.directory, fileName)
        do throws(FileError) {
            guard try log.fileSystem.status(path) != nil else { return nil }
            let bytes = try log.fileSystem.open(path, .read).readBytes(at: 0, count: 16)
            guard let epoch = Int32(String(decoding: bytes, as: UTF8.self)) else { return .empty }
            // A release that ignores the file may have used the log since.
            return log.latestEpoch.rawValue > epoch ? .obsolete : .partial(LeaderEpoch(epoch))
        } catch {
            throw .io(error)
        }
    }

    /// Stores the state durably; `obsolete` removes the file.
    package func write(in directory: String, _ files: any FileSystem) throws(FileError) {
        let path = SmallFile.path(directory, Self.fileName)
        switch self {
        case .empty, .elected: try SmallFile.replace(path, with: [], in: files)
        case .partial(let epoch):
            try SmallFile.replace(path, with: Array("\(epoch.rawValue)".utf8), in: files)
        case .obsolete:
            try files.removeTree(path)
            try files.syncDirectory(directory)
        }
    }
}

extension LogConfig {
    /// Whether the cluster's own store may have the log's records.
    package var isUploaded: Bool { tiering?.mode == .tiered || tiering?.mode == .backup }
}
