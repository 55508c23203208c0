extension StringProtocol where SubSequence == Substring {
    /// The lines without their terminators: LF, CR LF or CR. A final terminator does not start
    /// another line.
    public var textLines: [Substring] {
        var lines: [Substring] = []
        var start = startIndex
        var index = startIndex
        let bytes = utf8
        while index < endIndex {
            let byte = bytes[index]
            let end = index
            index = bytes.index(after: index)
            guard byte == 0x0A || byte == 0x0D else { continue }
            lines.append(self[start..<end])
            if byte == 0x0D, index < endIndex, bytes[index] == 0x0A {
                index = bytes.index(after: index)
            }
            start = index
        }
        if start < endIndex { lines.append(self[start...]) }
        return lines
    }

    /// Splits a list like Java's `split`, which Kafka's tools use. Trailing empty parts are
    /// dropped, so the list may end with a separator; other empty parts are kept. An empty string
    /// yields one empty part.
    public func listParts(separator: Unicode.Scalar = ",") -> [Substring] {
        listParts { $0 == separator }
    }

    /// Splits a list like `listParts(separator:)`, calling `isSeparator` on each scalar in order.
    public func listParts(where isSeparator: (Unicode.Scalar) -> Bool) -> [Substring] {
        guard !isEmpty else { return [self[...]] }
        var parts: [Substring] = []
        var start = startIndex
        var index = startIndex
        let scalars = unicodeScalars
        while index < endIndex {
            let end = index
            index = scalars.index(after: index)
            guard isSeparator(scalars[end]) else { continue }
            parts.append(self[start..<end])
            start = index
        }
        parts.append(self[start...])
        while parts.last?.isEmpty == true { parts.removeLast() }
        return parts
    }

    /// The string without leading and trailing spaces and control characters, like Java's `trim`.
    public var javaTrimmed: String {
        let scalars = unicodeScalars
        guard let first = scalars.firstIndex(where: { $0.value > 0x20 }),
            let last = scalars.lastIndex(where: { $0.value > 0x20 })
        else { return "" }
        return String(self[first..<scalars.index(after: last)])
    }

    /// Returns the string padded with leading zeros to at least `width` bytes.
    package func zeroPadded(to width: Int) -> String {
        String(repeating: "0", count: Swift.max(0, width - utf8.count)) + self
    }
}
