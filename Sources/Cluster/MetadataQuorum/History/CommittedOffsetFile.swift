import KafkaRecords
import KafkaText
import KafkaWire
import LogStorage

/// The epoch of a log's last record, and its end offset. Elections compare logs in this order.
package struct LogEnd: Comparable {
    package let epoch: LeaderEpoch
    package let offset: Offset

    static let zero = LogEnd(epoch: LeaderEpoch(0), offset: .zero)

    package static func < (a: LogEnd, b: LogEnd) -> Bool {
        (a.epoch, a.offset) < (b.epoch, b.offset)
    }
}

/// `committed-offset`: lower bounds of the metadata log's high watermark (ADR 53) and of a
/// controller's synced log end (ADR 59) that survive a restart.
///
/// It is overwritten in place without a sync, so that commits do not wait for it. A missing or
/// invalid line counts as 0.
package struct CommittedOffsetFile {
    /// The file's name within the metadata log's directory.
    static let name = "committed-offset"
    private static let lineBytes = 32

    let file: any StorageFile
    /// All records below this offset are committed.
    private(set) var offset: Offset
    /// A leader may have counted this member's copy of the records up to here.
    private(set) var flushed: LogEnd

    /// Opens the file in a metadata log's directory, creating it if necessary.
    init(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        (offset, flushed) = try Self.read(in: directory, fileSystem)
        file = try fileSystem.open("\(directory)/\(Self.name)", .create)
    }

    /// Returns the stored values without changing any file.
    static func read(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> (committed: Offset, flushed: LogEnd) {
        let path = "\(directory)/\(name)"
        guard try fileSystem.status(path) != nil else { return (.zero, .zero) }
        let bytes = try fileSystem.open(path, .read).readBytes(at: 0, count: 3 * lineBytes)
        func line(_ index: Int) -> Offset {
            decode(Array(bytes.dropFirst(index * lineBytes).prefix(lineBytes))) ?? .zero
        }
        let epoch = LeaderEpoch(Int32(exactly: line(2).rawValue) ?? 0)
        return (line(0), LogEnd(epoch: epoch, offset: line(1)))
    }

    /// Stores `committed` if it is above the stored offset.
    mutating func raise(to committed: Offset) throws(FileError) {
        guard committed > offset else { return }
        offset = committed
        try write()
    }

    /// Stores the end of the synced log if it is above the stored one.
    mutating func raise(flushed end: LogEnd) throws(FileError) {
        guard end > flushed else { return }
        flushed = end
        try write()
    }

    /// Durably forgets the synced end, before a log that ends at `end` is shortened on purpose. It
    /// is kept if that log has already lost records.
    mutating func forgetFlushed(ifReachedBy end: LogEnd) throws(FileError) {
        guard flushed > .zero, end >= flushed else { return }
        flushed = .zero
        try write()
        try sync()
    }

    /// Writes the values without syncing them.
    func write() throws(FileError) {
        let epoch = Offset(Int64(flushed.epoch.rawValue))
        let bytes = [offset, flushed.offset, epoch].flatMap(Self.encode)
        // Safe because `UInt8` has no padding.
        try unsafe file.write(bytes.span.bytes, at: 0)
    }

    /// Makes the values durable.
    func sync() throws(FileError) { try file.sync() }

    /// Returns a line of the file: the number in 20 digits, and their CRC-32C in 10.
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
