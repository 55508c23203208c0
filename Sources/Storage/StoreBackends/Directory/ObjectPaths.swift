import KafkaText
import LogStorage
import RemoteLog

/// Maps the keys of a directory store to paths, and lists them.
///
/// A key is a path below the root. A component of more than 255 bytes, which a long topic name
/// causes, is split into a directory for its first 200 bytes, marked by `+`, and the remainder.
struct ObjectPaths: Sendable {
    /// The directory below the root that contains the files that are still being written.
    static let temporaryDirectory = ".martlet-tmp"
    private static let maxNameBytes = 255
    private static let splitBytes = 200
    /// The maximum number of times that a directory is read while its entries keep disappearing.
    private static let maxListAttempts = 5

    let root: String
    let fileSystem: any FileSystem

    /// Returns the names on the path from the root to a key's file.
    ///
    /// - Throws: `rejected` for a key that would leave the root or that a listing would not return.
    static func names(of key: String) throws(StoreError) -> [String] {
        var names: [String] = []
        let separator = UInt8(ascii: "/")
        for bytes in key.utf8.split(separator: separator, omittingEmptySubsequences: false) {
            let name = String(decoding: bytes, as: UTF8.self)
            guard !["", ".", "..", temporaryDirectory].contains(name), !bytes.contains(0),
                !isSplit(name)
            else { throw StoreError(.rejected, "'\(key)' is not a valid key in a directory store") }
            if bytes.count > maxNameBytes, bytes.allSatisfy({ $0 < 0x80 }) {
                names += [name.prefix(splitBytes) + "+", String(name.dropFirst(splitBytes))]
            } else {
                names.append(name)
            }
        }
        return names
    }

    private static func isSplit(_ name: String) -> Bool {
        name.utf8.count == splitBytes + 1 && name.utf8.last == UInt8(ascii: "+")
    }

    /// Returns the store's root directory with `names` appended as path components.
    func path(_ names: some Sequence<String>) -> String { ([root] + names).joined(separator: "/") }

    // MARK: Listing

    /// A file or directory, with its key or the prefix that all keys below it share.
    struct Entry {
        /// The path of the directory, or of the file's parent, whose storage its files share.
        let path: String
        let key: String
        /// The size of a file in bytes; `nil` for a directory.
        var size: Int?
    }

    /// Returns the deepest directory that contains all keys with a prefix.
    func directory(containing prefix: String) throws(StoreError) -> Entry {
        guard let slash = prefix.utf8.lastIndex(of: UInt8(ascii: "/")) else {
            return Entry(path: root, key: "")
        }
        let parent = String(decoding: prefix.utf8[..<slash], as: UTF8.self)
        return Entry(path: path(try Self.names(of: parent)), key: parent + "/")
    }

    /// Returns the files below a directory whose keys begin with `prefix`, in no particular order.
    func files(below directory: Entry, prefix: String) throws(FileError) -> [Entry] {
        var files: [Entry] = []
        for entry in try entries(of: directory, prefix: prefix) {
            files += entry.size == nil ? try self.files(below: entry, prefix: prefix) : [entry]
        }
        return files
    }

    /// Returns the keys of the subdirectories that begin with `prefix` and contain a file.
    func folders(in directory: Entry, prefix: String) throws(FileError) -> [String] {
        var folders: [String] = []
        for entry in try entries(of: directory, prefix: prefix) where entry.size == nil {
            if entry.key.utf8.last != UInt8(ascii: "/") {
                folders += try self.folders(in: entry, prefix: prefix)
            } else if try containsFile(entry) {
                folders.append(entry.key)
            }
        }
        return folders
    }

    private func containsFile(_ directory: Entry) throws(FileError) -> Bool {
        for name in try names(in: directory) {
            guard let entry = try entry(name, in: directory) else { continue }
            if entry.size != nil { return true }
            if try containsFile(entry) { return true }
        }
        return false
    }

    /// A writer deletes a catalog only after it has written the next one, and a listing must not
    /// miss both. The directory is thus read twice, because reading a large one is not atomic, and
    /// again if an entry disappears meanwhile.
    private func entries(of directory: Entry, prefix: String) throws(FileError) -> [Entry] {
        let start = Array(prefix.utf8.dropFirst(directory.key.utf8.count))
        var entries: [Entry] = []
        for _ in 0..<Self.maxListAttempts {
            var names = Set(try names(in: directory, startingWith: start))
            names.formUnion(try self.names(in: directory, startingWith: start))
            entries = []
            for name in names {
                if let entry = try entry(name, in: directory) { entries.append(entry) }
            }
            if entries.count == names.count { break }
        }
        return entries
    }

    private func names(
        in directory: Entry, startingWith start: [UInt8] = []
    ) throws(FileError) -> [String] {
        let names: [String]
        do { names = try fileSystem.list(directory.path) } catch {
            guard error.isAbsent, directory.path != root else { throw error }
            return []
        }
        // NFS renames a deleted file that is still open to `.nfs` and a hexadecimal number.
        return names.filter { name in
            let isWanted =
                Self.isSplit(name)
                ? zip(name.utf8.dropLast(), start).allSatisfy(==) : name.utf8.starts(with: start)
            return isWanted && name != Self.temporaryDirectory && name != "lost+found"
                && name.droppingBytePrefix(".nfs").flatMap { Hex.decode($0.utf8) } == nil
        }
    }

    private func entry(_ name: String, in directory: Entry) throws(FileError) -> Entry? {
        let path = "\(directory.path)/\(name)"
        guard let status = try fileSystem.status(path) else { return nil }
        guard status.isDirectory else {
            return Entry(path: directory.path, key: directory.key + name, size: status.size)
        }
        let part = Self.isSplit(name) ? String(name.dropLast()) : name + "/"
        return Entry(path: path, key: directory.key + part)
    }
}

extension FileError {
    /// Whether the path does not exist, or passes through a file (ENOENT, ENOTDIR).
    var isAbsent: Bool { isNotFound || code == ErrorNumber.notDirectory }
}
