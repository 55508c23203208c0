import KafkaRecords
import KafkaText
import KafkaWire
import LogStorage

/// `committed-offset`: a lower bound of the metadata log's high watermark that survives a restart
/// (ADR 53).
///
/// It is overwritten in place and synced only on close, so that commits do not wait for it. A
/// missing or invalid file counts as offset 0.
package struct CommittedOffsetFile {
    /// The file's name within the metadata log's directory.
    static let name = "committed-offset"
    private static let byteCount = 32

    private let file: any StorageFile
    /// All records below this offset are committed.
    private(set) var offset: Offset

    /// Opens the file in a metadata log's directory, creating it if necessary.
    init(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        offset = try Self.read(in: directory, fileSystem)
        file = try fileSystem.open("\(directory)/\(Self.name)", .create)
    }

    /// Returns the stored offset without changing any file.
    static func read(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> Offset {
        let path = "\(directory)/\(name)"
        guard try fileSystem.status(path) != nil else { return .zero }
        return decode(try fileSystem.open(path, .read).readBytes(at: 0, count: byteCount)) ?? .zero
    }

    /// Stores `committed` if it is above the stored offset.
    mutating func raise(to committed: Offset) throws(FileError) {
        guard committed > offset else { return }
        let bytes = Self.encode(committed)
        // Safe because `UInt8` has no padding.
        try unsafe file.write(bytes.span.bytes, at: 0)
        offset = committed
    }

    /// Makes the offset durable.
    func sync() throws(FileError) { try file.sync() }

    /// Returns the file's only line: the offset in 20 digits, and their CRC-32C in 10.
    package static func encode(_ offset: Offset) -> [UInt8] {
        let digits = Array("\(offset.rawValue)".zeroPadded(to: 20).utf8)
        // Safe because `UInt8` has no padding.
        let checksum = unsafe CRC32C.checksum(digits.span.bytes)
        return digits + Array(" \(String(checksum).zeroPadded(to: 10))\n".utf8)
    }

    /// Returns the offset in `bytes`, or `nil` unless they are a result of `encode`.
    package static func decode(_ bytes: [UInt8]) -> Offset? {
        guard let number = Int64(String(decoding: bytes.prefix(20), as: UTF8.self)), number >= 0,
            encode(Offset(number)) == bytes
        else { return nil }
        return Offset(number)
    }
}
