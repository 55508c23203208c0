import Foundation
import KafkaText
import LogStorage
import RemoteLog
import Synchronization

/// The objects of a directory store, one file each. All calls block. Several processes may use the
/// directory at the same time.
///
/// A write is synced under a temporary name and then renamed, so an object is either complete or
/// absent after a crash. The root is never created: if it disappears, every request fails.
final class ObjectFiles: Sendable {
    /// The time in ms after its last write at which another process's temporary file is removed.
    static let temporaryLifetimeMs: Int64 = 3_600_000
    private static let maxRenameAttempts = 10

    private let paths: ObjectPaths
    private let prefix: String
    private let writer: String
    private let now: @Sendable () -> Int64
    /// Distinguishes this process's temporary files from those of the writer's earlier processes.
    private let incarnation = Hex.encode((0..<8).map { _ in UInt8.random(in: 0...255) })
    private let writes = Atomic(0)
    private let nextCleanup = Mutex(Int64.min)
    private let isClosed = Atomic(false)

    private var fileSystem: any FileSystem { paths.fileSystem }
    private var temporaryDirectory: String { paths.path([ObjectPaths.temporaryDirectory]) }

    /// - Parameters:
    ///   - prefix: the string that precedes every key.
    ///   - writer: a name without dots that no other running process uses, such as the node's.
    ///   - now: returns the milliseconds since 1970.
    init(
        root: String, prefix: String, writer: String, fileSystem: any FileSystem,
        now: @escaping @Sendable () -> Int64 = { Int64(Date().timeIntervalSince1970 * 1000) }
    ) {
        paths = ObjectPaths(root: root, fileSystem: fileSystem)
        self.prefix = prefix
        self.writer = writer
        self.now = now
    }

    /// Performs a request.
    func perform(_ request: StoreRequest) -> StoreOutcome {
        do throws(StoreError) {
            try checkOpen()
            guard try stored({ try fileSystem.status(paths.root) })?.isDirectory == true else {
                throw StoreError(
                    .rejected,
                    "the directory \(paths.root) does not exist; mount it, or correct the location")
            }
            return .success(try response(to: request))
        } catch { return .failure(error) }
    }

    /// Makes later requests fail, and the writes that are still copying.
    func close() { isClosed.store(true, ordering: .relaxed) }

    private func checkOpen() throws(StoreError) {
        guard isClosed.load(ordering: .relaxed) else { return }
        throw StoreError(.unavailable, "the store \(paths.root) is closed")
    }

    private func response(to request: StoreRequest) throws(StoreError) -> StoreResponse {
        switch request {
        case .put(let key, let parts): try put(key, parts)
        case .get(let key, let range):
            var bytes: [UInt8] = []
            try read(key, range, maxBytes: StoreRequest.maxReadBytes) { bytes += $0 }
            return .bytes(bytes)
        case .download(let key, let range, let file, var position):
            try read(key, range, maxBytes: .max) { (block) throws(StoreError) in
                do throws(FileError) { try file.write(block: block, at: position) } catch {
                    throw .local(error)
                }
                position += block.count
            }
        case .list(let start):
            let directory = try paths.directory(containing: prefix + start)
            let files = try stored { try paths.files(below: directory, prefix: prefix + start) }
            let objects = files.map { ListedObject(key: relative($0.key), size: $0.size ?? 0) }
            return .objects(objects.sorted { $0.key.precedesByBytes($1.key) })
        case .listFolders(let start):
            let directory = try paths.directory(containing: prefix + start)
            let folders = try stored { try paths.folders(in: directory, prefix: prefix + start) }
            return .folders(folders.map(relative).sorted { $0.precedesByBytes($1) })
        case .delete(let keys): try delete(keys)
        }
        return .done
    }

    private func relative(_ key: String) -> String {
        prefix.isEmpty
            ? key : String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }

    // MARK: Reading

    private func read(
        _ key: String, _ range: Range<Int>?, maxBytes: Int,
        _ body: (UnsafeRawBufferPointer) throws(StoreError) -> Void
    ) throws(StoreError) {
        let path = paths.path(try ObjectPaths.names(of: prefix + key))
        let file: any StorageFile
        do throws(FileError) { file = try fileSystem.open(path, .read) } catch {
            throw error.isAbsent ? .missing(path) : Self.failure(error)
        }
        let size = try stored { try file.size }
        let range = range ?? 0..<size
        guard range.lowerBound >= 0, range.upperBound <= size else {
            throw .tooShort(path, for: range)
        }
        guard range.count <= maxBytes else { throw .tooLarge(path) }
        try FileSlice(file: file, position: range.lowerBound, count: range.count)
            .forEachBlock(body) { $0.map(Self.failure) ?? .tooShort(path, for: range) }
    }

    // MARK: Writing

    private func put(_ key: String, _ parts: [ObjectPart]) throws(StoreError) {
        let names = try ObjectPaths.names(of: prefix + key)
        try stored { try prepareTemporaryDirectory() }
        let number = writes.add(1, ordering: .relaxed).newValue
        let temporary = "\(temporaryDirectory)/\(writer).\(incarnation).\(number)"
        do throws(StoreError) {
            let file = try stored { try fileSystem.open(temporary, .create) }
            defer { file.close() }
            var position = 0
            try parts.forEachBlock { (block) throws(StoreError) in
                try checkOpen()
                try stored { try file.write(block: block, at: position) }
                position += block.count
            }
            try stored {
                try file.sync()
                try rename(temporary, to: names)
            }
        } catch {
            // If this fails too, a later cleanup removes the file.
            try? fileSystem.remove(temporary)
            throw error
        }
    }

    private func rename(_ temporary: String, to names: [String]) throws(FileError) {
        for attempt in 1... {
            do throws(FileError) {
                // Only while the temporary file exists, so that a removed root is not created.
                if attempt > 1 { try fileSystem.createDirectory(paths.path(names.dropLast())) }
                try fileSystem.rename(temporary, to: paths.path(names))
                break
            } catch {
                // The directory is new, or a concurrent deletion removed it while it was empty.
                guard error.isNotFound, attempt < Self.maxRenameAttempts,
                    try fileSystem.status(temporary) != nil
                else { throw error }
            }
        }
        // Another writer may have created a parent without having synced it yet.
        for depth in (0..<names.count).reversed() { try sync(paths.path(names.prefix(depth))) }
    }

    /// Creates the temporary directory, and occasionally removes the files of dead writers. A
    /// writer that is still alive then fails to rename its file, which loses nothing.
    private func prepareTemporaryDirectory() throws(FileError) {
        try fileSystem.createDirectory(temporaryDirectory)
        let time = now()
        let isDue = nextCleanup.withLock { next in
            guard time >= next else { return false }
            next = time + Self.temporaryLifetimeMs / 6
            return true
        }
        guard isDue else { return }
        for name in try fileSystem.list(temporaryDirectory) {
            let path = "\(temporaryDirectory)/\(name)"
            guard let status = try fileSystem.status(path) else { continue }
            let isEarlier = name.hasPrefix("\(writer).") && !name.contains(".\(incarnation).")
            if isEarlier || status.modified < time - Self.temporaryLifetimeMs {
                try fileSystem.removeTree(path)
            }
        }
    }

    // MARK: Deleting

    private func delete(_ keys: [String]) throws(StoreError) {
        var parents: Set<[String]> = []
        for key in keys {
            let names = try ObjectPaths.names(of: prefix + key)
            parents.insert(Array(names.dropLast()))
            do throws(FileError) {
                let path = paths.path(names)
                if try fileSystem.status(path)?.isDirectory == false { try fileSystem.remove(path) }
            } catch {
                guard error.isAbsent else { throw Self.failure(error) }
            }
        }
        for var names in parents {
            // The removal fails if a writer has added an object meanwhile.
            while !names.isEmpty, isEmptyDirectory(paths.path(names)),
                (try? fileSystem.remove(paths.path(names))) != nil
            {
                names.removeLast()
            }
            try stored { try sync(paths.path(names)) }
        }
    }

    /// Returns whether `path` is a directory without entries.
    private func isEmptyDirectory(_ path: String) -> Bool {
        (try? fileSystem.list(path))?.isEmpty == true
    }

    /// Syncs a directory, unless it has been removed with all of its objects.
    private func sync(_ directory: String) throws(FileError) {
        do { try fileSystem.syncDirectory(directory) } catch {
            guard error.isAbsent, directory != paths.root else { throw error }
        }
    }

    // MARK: Errors

    /// Runs calls on the store's own files, and classifies their failure.
    private func stored<Value>(_ body: () throws -> Value) throws(StoreError) -> Value {
        do { return try body() } catch {
            throw (error as? FileError).map(Self.failure) ?? StoreError(.unavailable, "\(error)")
        }
    }

    private static func failure(_ error: FileError) -> StoreError {
        if error.isDiskFull {
            return StoreError(.rejected, "\(error); free or add space on the store's file system")
        }
        guard [EACCES, EPERM, EROFS].contains(error.code) else {
            return StoreError(.unavailable, error.description)
        }
        return StoreError(.rejected, "\(error); give the node's user access to the store")
    }
}
