import KafkaText

/// Finds a byte string in time linear in the input (Knuth, Morris and Pratt), ignoring case.
package struct ByteSearch: Sendable, Equatable {
    private let pattern: [UInt8]
    /// For each prefix of the pattern, the length of its longest proper suffix that is a prefix.
    private let borders: [Int]
    /// Whether the pattern has a cased letter outside ASCII, so the input must be converted too.
    private let needsLowercasing: Bool

    /// Prepares a search for `text`.
    package init(for text: some Sequence<UInt8>) {
        let given = Array(text)
        let lowercase = String(decoding: given, as: UTF8.self).lowercased()
        needsLowercasing = lowercase.unicodeScalars.contains {
            !$0.isASCII && $0.properties.isCased
        }
        let pattern = needsLowercasing ? Array(lowercase.utf8) : given.map(\.lowered)
        var borders = [Int](repeating: 0, count: pattern.count)
        var length = 0
        for index in pattern.indices.dropFirst() {
            while length > 0, pattern[index] != pattern[length] { length = borders[length - 1] }
            if pattern[index] == pattern[length] { length += 1 }
            borders[index] = length
        }
        self.pattern = pattern
        self.borders = borders
    }

    /// Returns whether `bytes` contain the pattern; true for an empty pattern.
    package func isFound(in bytes: Span<UInt8>) -> Bool {
        guard needsLowercasing else { return scan(bytes) }
        let input = bytes.copied
        guard input.contains(where: { $0 >= 0x80 }) else { return false }
        let lowercase = Array(String(decoding: input, as: UTF8.self).lowercased().utf8)
        return scan(lowercase.span)
    }

    private func scan(_ bytes: Span<UInt8>) -> Bool {
        guard !pattern.isEmpty else { return true }
        var length = 0
        for index in bytes.indices {
            let byte = bytes[index].lowered
            while length > 0, byte != pattern[length] { length = borders[length - 1] }
            if byte == pattern[length] { length += 1 }
            if length == pattern.count { return true }
        }
        return false
    }
}

extension UInt8 {
    /// The lower case of an ASCII letter; any other byte unchanged.
    var lowered: UInt8 { self >= 65 && self <= 90 ? self + 32 : self }
}
