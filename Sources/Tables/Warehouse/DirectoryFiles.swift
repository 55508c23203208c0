import Foundation
import Iceberg
import KafkaText
import LogStorage
import PosixFiles
import Synchronization

/// The files of tables in a directory, which several nodes may share.
///
/// A file is synced under a temporary name and then renamed, so it is complete or absent after a
/// crash. No location leads out of the directory, even through a symbolic link.
struct DirectoryFiles: TableFiles, Sendable {
    /// The time in ms after its last write at which a temporary file is removed. A writer that is
    /// still alive then fails to finish it, which loses nothing.
    static let temporaryLifetimeMs: Int64 = 3 * 86_400_000
    private static let nextCleanup = Mutex<[String: Int64]>([:])

    let settings: WarehouseSettings
    let root: String
    /// A path that proves that the right volume is mounted. Without it, nothing is written, and no
    /// file counts as missing.
    let evidence: String
    private let fileSystem = PosixFileSystem()

    func read(_ location: String) throws(TableFileError) -> [UInt8] {
        try reading(location) { try Self.bytes(of: $0, 0..<$0.size) }
    }

    func read(_ location: String, range: Range<Int>) throws(TableFileError) -> [UInt8] {
        try reading(location) { try Self.bytes(of: $0, range) }
    }

    private func reading(
        _ location: String, _ body: (any StorageFile) throws -> [UInt8]
    ) throws(TableFileError) -> [UInt8] {
        let path = try path(of: location)
        do { return try body(try fileSystem.open(path, .read)) } catch {
            guard (error as? FileError)?.isNotFound == true else {
                throw TableFileError(.failed, "cannot read \(location): \(error)")
            }
            try checkMounted()
            throw TableFileError(.missing, "the file \(location) does not exist")
        }
    }

    private static func bytes(of file: any StorageFile, _ range: Range<Int>) throws -> [UInt8] {
        let short = DataError("it ends before byte \(range.upperBound)")
        guard range.lowerBound >= 0, try range.upperBound <= file.size else { throw short }
        return try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
            let target = UnsafeMutableRawBufferPointer(
                start: buffer.baseAddress, count: range.count)
            count = try file.read(at: range.lowerBound, into: target)
            guard count == range.count else { throw short }
        }
    }

    func list(prefix: String) throws(TableFileError) -> [ListedFile] {
        let path = try path(of: prefix)
        let files = try stored { try self.files(in: path, named: prefix) }
        try checkMounted()
        return files
    }

    private func files(in directory: String, named prefix: String) throws -> [ListedFile] {
        guard try fileSystem.status(directory)?.isDirectory == true else { return [] }
        return try fileSystem.list(directory).flatMap { name -> [ListedFile] in
            let path = "\(directory)/\(name)"
            var status = stat()
            guard lstat(path, &status) == 0, name != WarehouseSettings.ownDirectory else {
                return []
            }
            return switch status.st_mode & S_IFMT {
            case S_IFDIR: try files(in: path, named: "\(prefix)\(name)/")
            case S_IFREG: [ListedFile(location: prefix + name, size: Int(status.st_size))]
            default: []
            }
        }
    }

    func delete(_ location: String) throws(TableFileError) {
        let path = try path(of: location)
        try checkMounted()
        try stored {
            do throws(FileError) { try fileSystem.remove(path) } catch {
                guard error.isNotFound else { throw error }
            }
        }
    }

    func create(_ location: String) throws(TableFileError) -> any TableFileWriter {
        let path = try path(of: location)
        try checkMounted()
        return try stored {
            let directory = "\(root)/\(WarehouseSettings.ownDirectory)/tmp"
            try fileSystem.createDirectory(directory)
            try removeAbandonedFiles(in: directory)
            let temporary = "\(directory)/\(randomName())"
            return Writer(self, try fileSystem.open(temporary, .create), from: temporary, to: path)
        }
    }

    func createDirectory(_ location: String) throws(TableFileError) {
        let path = try path(of: location)
        try checkMounted()
        try stored { try fileSystem.createDirectory(path) }
    }

    private func removeAbandonedFiles(in directory: String) throws {
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        let isDue = Self.nextCleanup.withLock { times in
            guard now >= times[root] ?? 0 else { return false }
            times[root] = now + 3_600_000
            return true
        }
        guard isDue else { return }
        for path in try fileSystem.list(directory).map({ "\(directory)/\($0)" })
        where try fileSystem.status(path)?.modified ?? now < now - Self.temporaryLifetimeMs {
            try fileSystem.removeTree(path)
        }
    }

    private func path(of location: String) throws(TableFileError) -> String {
        let path = settings.names(of: location).map { ([root] + $0).joined(separator: "/") }
        guard let path, (resolved(path) + "/").utf8.starts(with: (resolved(root) + "/").utf8) else {
            throw settings.outside(location)
        }
        return path
    }

    /// Throws unless the volume that holds the warehouse is mounted.
    func checkMounted() throws(TableFileError) {
        guard try stored({ try fileSystem.status(evidence) }) == nil else { return }
        throw TableFileError(
            .failed,
            "\(evidence) does not exist on this node; mount the warehouse \(root), which all "
                + "nodes with martlet.table.warehouse must share")
    }

    /// Makes the entries of all directories from a file's up to `top` durable. Another writer may
    /// have created one of them without having synced it yet.
    static func syncParents(of path: String, upTo top: String) throws(FileError) {
        var names = path.split(separator: "/")
        while names.count > top.split(separator: "/").count {
            names.removeLast()
            try PosixFileSystem().syncDirectory("/" + names.joined(separator: "/"))
        }
    }

    private final class Writer: TableFileWriter {
        private let files: DirectoryFiles
        private let file: any StorageFile
        private let temporary: String
        private let path: String
        private var size = 0
        private var isOpen = true

        init(_ files: DirectoryFiles, _ file: any StorageFile, from: String, to: String) {
            self.files = files
            self.file = file
            temporary = from
            path = to
        }

        deinit { abandon() }

        func append(_ bytes: [UInt8]) throws(TableFileError) {
            try closingOnFailure { try file.write(bytes.span.bytes, at: size) }
            size += bytes.count
        }

        func finish() throws(TableFileError) {
            try closingOnFailure {
                try file.sync()
                try files.checkMounted()
                let fileSystem = files.fileSystem
                guard try fileSystem.status(path) == nil else {
                    throw DataError("the file \(path) already exists")
                }
                try fileSystem.createDirectory(
                    String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)]))
                try fileSystem.rename(temporary, to: path)
                try DirectoryFiles.syncParents(of: path, upTo: files.root)
            }
            isOpen = false
            file.close()
        }

        func abandon() {
            guard exchange(&isOpen, with: false) else { return }
            file.close()
            // If this fails, a later cleanup removes the file.
            try? files.fileSystem.remove(temporary)
        }

        /// After a failed write or sync, the file's content is unknown.
        private func closingOnFailure(_ body: () throws -> Void) throws(TableFileError) {
            do { try stored(body) } catch {
                abandon()
                throw error
            }
        }
    }
}

/// Runs calls on local files, and adds the remedy to their failure.
func stored<Value>(_ body: () throws -> Value) throws(TableFileError) -> Value {
    do { return try body() } catch let error as FileError {
        let isDenied = [EACCES, EPERM, EROFS].contains(error.code)
        let remedy = isDenied ? "; give the node's user access to it" : ""
        throw TableFileError(
            .failed, "\(error)\(error.isDiskFull ? "; free or add space" : remedy)")
    } catch { throw error as? TableFileError ?? TableFileError(.failed, "\(error)") }
}

/// Returns 128 random bits as hexadecimal digits.
func randomName() -> String { Hex.encode((0..<16).map { _ in UInt8.random(in: 0...255) }) }
