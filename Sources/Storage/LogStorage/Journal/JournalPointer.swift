import KafkaWire

/// The contents of `martlet.journal` while the journal is outside the log directory: one frame of a
/// version that Martlet 0.2.0 rejects (docs/reference/formats.md).
struct JournalPointer {
    private static let version: Int32 = 2

    /// The journal's ID and path.
    let id: Int64
    let path: String
    /// The log directory that wrote the pointer. A copy of it has another path.
    let directory: String

    /// Returns the file's contents.
    func encoded() -> [UInt8] {
        var contents = WireWriter()
        contents.write(Self.version)
        // The two sequence numbers of a frame.
        contents.write(Int64(0))
        contents.write(Int64(0))
        contents.writeRaw(Array("\(path)\0\(directory)".utf8))
        return JournalFrame.encoded(fileID: id, contents.toArray())
    }
}

extension JournalPointer {
    /// Returns `nil` if the file is not an intact pointer.
    init?(in file: any StorageFile) throws(FileError) {
        guard let (id, bytes) = try JournalFrame.intactBytes(at: 0, of: file, fileID: nil)
        else { return nil }
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var reader = WireReader(span.extracting(droppingFirst: JournalFrame.versionPosition))
        let paths = bytes.dropFirst(JournalFrame.headerBytes).split(separator: 0)
            .map { String(decoding: $0, as: UTF8.self) }
        // The read cannot fail, because an intact frame has a whole header.
        guard (try? reader.readInt32()) == Self.version, paths.count == 2 else { return nil }
        self.init(id: id, path: paths[0], directory: paths[1])
    }
}
