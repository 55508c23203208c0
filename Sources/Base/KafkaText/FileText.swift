extension String {
    /// Decodes a file's contents, detecting the encoding.
    ///
    /// A byte order mark selects UTF-8 or UTF-16 and is removed. Without one, the file is UTF-8 if
    /// it is entirely valid. Otherwise it is ISO-8859-1, which Java uses for properties and in
    /// which every byte is valid.
    public init(fileBytes bytes: [UInt8]) {
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) {
            self.init(decoding: bytes.dropFirst(3), as: UTF8.self)
        } else if bytes.starts(with: [0xFF, 0xFE]) {
            self.init(decoding: utf16Units(bytes, high: 1), as: UTF16.self)
        } else if bytes.starts(with: [0xFE, 0xFF]) {
            self.init(decoding: utf16Units(bytes, high: 0), as: UTF16.self)
        } else if let text = String(validating: bytes, as: UTF8.self) {
            self = text
        } else {
            self.init(decoding: bytes.lazy.map(UInt16.init), as: UTF16.self)
        }
    }
}

/// Returns the UTF-16 code units after the byte order mark. `high` is 0 for big-endian and 1 for
/// little-endian. A trailing odd byte is dropped.
private func utf16Units(_ bytes: [UInt8], high: Int) -> [UInt16] {
    stride(from: 2, to: bytes.count - 1, by: 2).map { index in
        UInt16(bytes[index + high]) << 8 | UInt16(bytes[index + 1 - high])
    }
}
