import Foundation
public import StreamsCore

/// Keeps state stores on disk. They may exceed memory, and a restarted instance only needs to read
/// the changelog records written since it stopped.
///
///     try await StreamsApplication(topology, bootstrap: "localhost:9092") {
///         $0.states = DiskStates("/var/lib/word-count")
///     }.runAsProgram()
///
/// Each task has a directory, `<path>/<application>/<task>`, with an LMDB database. It is a copy of
/// the changelogs, so deleting it only costs the time to restore it.
public struct DiskStates: StateDirectory {
    private let path: String
    private let maximumAge: Duration

    /// - Parameters:
    ///   - path: a directory used only by this process.
    ///   - maximumAge: the maximum age of a store that is reused; older stores are rebuilt from
    ///     their changelogs. It must not exceed `delete.retention.ms`, for which changelogs keep
    ///     tombstones.
    public init(_ path: String, maximumAge: Duration = .seconds(86_400)) {
        self.path = path
        self.maximumAge = maximumAge
    }

    /// - Throws: `StateStorageError`.
    public func open(_ task: TaskID, of application: String) throws -> any StateStorage {
        let folder = "\(path)/\(application)/\(task)"
        do {
            try FileManager.default.createDirectory(
                atPath: folder, withIntermediateDirectories: true)
        } catch {
            throw StateStorageError(
                "cannot create the state directory \(folder): \(error.localizedDescription)")
        }
        let use = try DirectoryLock(folder, maximumAge: maximumAge)
        return try LMDBStorage(folder, use)
    }
}
