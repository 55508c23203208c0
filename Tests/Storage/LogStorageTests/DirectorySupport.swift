import Testing

@testable import LogStorage

extension FileSystem {
    func flipBit(of path: String, at position: Int) throws {
        let file = try open(path, .readWrite)
        let bytes = [try file.readBytes(at: position, count: 1)[0] ^ 4]
        try unsafe file.write(bytes.span.bytes, at: position)
    }

    /// Durably creates a file with the given contents.
    func put(_ path: String, _ bytes: [UInt8]) throws {
        try createDirectory(SmallFile.parent(of: path))
        try SmallFile.replace(path, with: bytes, in: self)
    }
    func put(_ path: String, _ text: String) throws { try put(path, Array(text.utf8)) }
    /// Returns the file's contents as a string, or `nil` if it does not exist.
    func text(_ path: String) throws -> String? {
        try SmallFile.read(path, in: self).map { String(decoding: $0, as: UTF8.self) }
    }
}

/// `#expect` for calls that change their receiver, which the macro cannot take.
func expect(_ condition: Bool, at location: SourceLocation = #_sourceLocation) {
    #expect(condition, sourceLocation: location)
}
