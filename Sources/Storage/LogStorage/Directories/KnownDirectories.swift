import KafkaText
package import KafkaWire

/// The directories that a node had at its last start (ADR 71). Each of them stores the list, so
/// that the others can distinguish an empty mount point from a new directory.
package struct KnownDirectories: Equatable, Sendable {
    /// The name of the file, which has a `DIRECTORY-ID=PATH` property for each directory.
    package static let fileName = "martlet.directories"
    /// The name of the file with which an operator lets the node format an empty directory that
    /// takes the place of a known one.
    package static let replacedMarkerName = "martlet.replaced"
    /// The maximum size of the file, in bytes.
    package static let byteLimit = 1 << 20
    /// The path of a directory of which only the ID is known.
    package static let unknownPath = ""

    /// The path of each directory, by its ID.
    package var paths: [KafkaUUID: String]

    package init(paths: [KafkaUUID: String] = [:]) { self.paths = paths }

    /// Parses the file's bytes. `path` is used only in error messages.
    ///
    /// - Throws: `corrupt` for an invalid ID, or more than `byteLimit` bytes.
    package init(parsing bytes: [UInt8], path: String) throws(LogDirectoryError) {
        guard bytes.count <= Self.byteLimit else {
            throw .corrupt(path: path, reason: "it has more than \(Self.byteLimit) bytes")
        }
        let entries: [PropertiesFile.Entry]
        do throws(PropertiesError) {
            entries = try PropertiesFile.parse(String(fileBytes: bytes))
        } catch {
            throw .corrupt(path: path, reason: error.description)
        }
        paths = [:]
        for entry in entries {
            guard let id = KafkaUUID(entry.key) else {
                throw .corrupt(path: path, reason: "expected a directory id, got '\(entry.key)'")
            }
            paths[id] = entry.value
        }
    }

    /// Returns the file's bytes.
    package func encoded() -> [UInt8] {
        let entries = paths.sorted { $0.key < $1.key }
            .map { PropertiesFile.Entry(key: $0.key.description, value: $0.value) }
        return Array(PropertiesFile.write(entries).utf8)
    }

    /// Reads the file in `directory`. Returns `nil` if it does not exist.
    package static func read(
        from directory: String, in fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> KnownDirectories? {
        let path = SmallFile.path(directory, fileName)
        guard let bytes = try SmallFile.read(path, in: fileSystem) else { return nil }
        return try KnownDirectories(parsing: bytes, path: path)
    }

    /// Replaces the file in `directory` atomically and durably.
    package func write(to directory: String, in fileSystem: any FileSystem) throws(FileError) {
        let path = SmallFile.path(directory, Self.fileName)
        try SmallFile.replace(path, with: encoded(), in: fileSystem)
    }
}

extension MetaPropertiesEnsemble {
    /// Returns whether a node has run on the formatted directories. One that cannot be listed
    /// counts as used.
    package func hasBeenUsed(in fileSystem: any FileSystem) -> Bool {
        valid.contains { directory, _ in
            do throws(FileError) {
                return try fileSystem.list(directory).contains {
                    $0 == KnownDirectories.fileName || OffsetCheckpoint.Kind(rawValue: $0) != nil
                        || PartitionDirectoryName(parsing: $0) != nil
                }
            } catch {
                return true
            }
        }
    }
}
