import KafkaText

/// The clean shutdown marker, `.kafka_cleanshutdown`: `{"version":0,"brokerEpoch":N}`.
///
/// If it exists, the logs need no recovery, and the node can prove to the controller that it lost
/// no data since that broker epoch (KIP-966).
public struct CleanShutdownFile: Sendable {
    public static let fileName = ".kafka_cleanshutdown"

    /// The contents of the marker.
    public struct Content: Equatable, Sendable {
        /// The broker epoch at shutdown; `nil` if the file has none (older version, or corrupt).
        public var brokerEpoch: Int64?
    }

    private let directory: String
    private let fileSystem: any FileSystem
    private var path: String { SmallFile.path(directory, Self.fileName) }

    /// Creates a handle for the marker in `directory`. The file need not exist.
    public init(in directory: String, fileSystem: any FileSystem) {
        self.directory = directory
        self.fileSystem = fileSystem
    }

    /// Returns the marker's contents, or `nil` if it is missing because the last shutdown was
    /// unclean.
    public func read() throws(LogDirectoryError) -> Content? {
        guard let bytes = try SmallFile.read(path, in: fileSystem) else { return nil }
        return Content(brokerEpoch: Self.brokerEpoch(in: bytes))
    }

    /// Reads the marker and durably deletes it, so that a later crash is detected.
    public func take() throws(LogDirectoryError) -> Content? {
        guard let content = try read() else { return nil }
        do throws(FileError) {
            try fileSystem.remove(path)
            try fileSystem.syncDirectory(directory)
        } catch {
            throw .io(error)
        }
        return content
    }

    /// Writes the marker durably. This is the last operation in a directory before its lock is
    /// released.
    public func write(brokerEpoch: Int64) throws(FileError) {
        let text = "{\"version\":0,\"brokerEpoch\":\(brokerEpoch)}"
        try SmallFile.replace(path, with: Array(text.utf8), in: fileSystem)
    }

    /// Returns the number after `"brokerEpoch":`, the only field needed from the JSON object.
    private static func brokerEpoch(in bytes: [UInt8]) -> Int64? {
        let text = String(fileBytes: bytes)
        let packed = text.filter { !$0.isWhitespace }
        guard packed.first == "{", packed.last == "}" else { return nil }
        for member in packed.dropFirst().dropLast().split(separator: ",") {
            let parts = member.split(separator: ":", maxSplits: 1)
            if parts.count == 2, parts[0] == "\"brokerEpoch\"" { return Int64(parts[1]) }
        }
        return nil
    }
}
