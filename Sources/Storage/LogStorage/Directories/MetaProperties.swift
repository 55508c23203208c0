import KafkaText
import KafkaWire

/// The contents of a log directory's `meta.properties`, which identifies its cluster and node.
///
/// Version 1 is used by KRaft and has `cluster.id` and `node.id`. The older version 0 uses
/// `broker.id` for the node, and all of its keys are optional. `directory.id` (KIP-858) is optional
/// in both.
public struct MetaProperties: Equatable, Sendable {
    /// The format of the file.
    public enum Version: Int, Sendable {
        case v0 = 0
        case v1 = 1
    }

    public static let fileName = "meta.properties"

    public var version: Version
    public var clusterID: String?
    public var nodeID: BrokerID?
    public var directoryID: KafkaUUID?

    /// Creates the properties of a formatted directory on a KRaft node.
    public init(clusterID: String, nodeID: BrokerID, directoryID: KafkaUUID?) {
        self.version = .v1
        self.clusterID = clusterID
        self.nodeID = nodeID
        self.directoryID = directoryID
    }

    /// Parses the file's bytes. `path` is used only in error messages.
    ///
    /// Throws `corrupt` for an unknown version, an invalid ID, or a missing required key.
    public init(parsing bytes: [UInt8], path: String) throws(LogDirectoryError) {
        let values: [String: String]
        do throws(PropertiesError) {
            values = try PropertiesFile.parse(String(fileBytes: bytes)).valuesByKey
        } catch {
            throw .corrupt(path: path, reason: error.description)
        }
        version = try Self.version(values["version"] ?? "0", path)
        clusterID = values["cluster.id"].map { String($0.trimmingBlanks) }
        let nodeKey = version == .v0 ? "broker.id" : "node.id"
        if let text = values[nodeKey] {
            guard let number = Int32(text.trimmingBlanks) else {
                throw .corrupt(path: path, reason: "\(nodeKey) must be a number, got '\(text)'")
            }
            nodeID = BrokerID(number)
        }
        if let text = values["directory.id"] {
            guard let id = KafkaUUID(String(text.trimmingBlanks)) else {
                throw .corrupt(
                    path: path, reason: "directory.id must be a base64 UUID, got '\(text)'")
            }
            directoryID = id
        }
        guard version == .v0 || clusterID != nil else {
            throw .corrupt(path: path, reason: "cluster.id is missing")
        }
        guard version == .v0 || nodeID != nil else {
            throw .corrupt(path: path, reason: "node.id is missing")
        }
    }

    private static func version(
        _ text: String, _ path: String
    ) throws(LogDirectoryError) -> Version {
        guard let number = Int(text.trimmingBlanks), let version = Version(rawValue: number) else {
            throw .corrupt(path: path, reason: "version must be 0 or 1, got '\(text)'")
        }
        return version
    }

    /// Returns the file's bytes, in a format that Kafka can also read.
    public func encoded() -> [UInt8] {
        var entries: [PropertiesFile.Entry] = []
        if let clusterID { entries.append(.init(key: "cluster.id", value: clusterID)) }
        if let directoryID {
            entries.append(.init(key: "directory.id", value: directoryID.description))
        }
        if let nodeID {
            let key = version == .v0 ? "broker.id" : "node.id"
            entries.append(.init(key: key, value: String(nodeID.rawValue)))
        }
        entries.append(.init(key: "version", value: String(version.rawValue)))
        // Java starts a properties file with a comment line.
        return Array(("#\n" + PropertiesFile.write(entries)).utf8)
    }

    /// Reads the file in `directory`. Returns `nil` if it does not exist, as in an unformatted
    /// directory.
    public static func read(
        from directory: String, in fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> MetaProperties? {
        let path = SmallFile.path(directory, fileName)
        guard let bytes = try SmallFile.read(path, in: fileSystem) else { return nil }
        return try MetaProperties(parsing: bytes, path: path)
    }

    /// Replaces the file in `directory` atomically and durably.
    public func write(
        to directory: String, in fileSystem: any FileSystem
    ) throws(LogDirectoryError) {
        do throws(FileError) {
            let path = SmallFile.path(directory, Self.fileName)
            try SmallFile.replace(path, with: encoded(), in: fileSystem)
        } catch {
            throw .io(error)
        }
    }
}

extension String {
    fileprivate var trimmingBlanks: Substring {
        var text = self[...]
        while text.first == " " || text.first == "\t" { text.removeFirst() }
        while text.last == " " || text.last == "\t" { text.removeLast() }
        return text
    }
}
