import KafkaText

/// The reason why a certificate or a store cannot be parsed.
package enum FormatError: Error, Equatable {
    /// The encoding is invalid or truncated.
    case malformed
    /// The input uses the named feature, which is not implemented.
    case unsupported(String)
    /// The input exceeds the named limit.
    case tooLarge(String)
}

/// One value in BER, of which DER is a subset (X.690). Nested values are parsed on demand.
///
/// Every throwing member throws `FormatError`.
package struct ASN1Value: Sendable {
    /// The maximum depth of nested values. Certificates and PKCS12 stores need about 10.
    package static let maxDepth = 32

    /// The identifier byte, with the class and the constructed bit.
    package let tag: UInt8
    /// The contents, without the identifier and the length.
    package let content: ArraySlice<UInt8>
    /// The whole encoding.
    package let encoded: ArraySlice<UInt8>
    private let depth: Int

    /// Parses the first value in `bytes`. As in Java, trailing bytes are ignored.
    package init(_ bytes: [UInt8]) throws { try self.init(bytes[...], depth: 1) }

    private init(_ bytes: ArraySlice<UInt8>, depth: Int) throws {
        guard depth <= Self.maxDepth else {
            throw FormatError.tooLarge("\(Self.maxDepth) levels of nesting")
        }
        var rest = bytes
        // No format that is read here has tag numbers above 30.
        guard let tag = rest.popFirst(), tag & 0x1F != 0x1F, let first = rest.popFirst() else {
            throw FormatError.malformed
        }
        self.tag = tag
        self.depth = depth
        if first == 0x80 {
            guard tag & 0x20 != 0 else { throw FormatError.malformed }
            let start = rest.startIndex
            while !rest.starts(with: [0, 0]) {
                rest = rest.dropFirst(try ASN1Value(rest, depth: depth + 1).encoded.count)
            }
            content = bytes[start..<rest.startIndex]
            encoded = bytes[..<(rest.startIndex + 2)]
            return
        }
        var length = Int(first)
        if first > 0x80 {
            let size = Int(first & 0x7F)
            guard size <= 4, size <= rest.count else { throw FormatError.malformed }
            length = rest.prefix(size).reduce(0) { $0 << 8 | Int($1) }
            rest = rest.dropFirst(size)
        }
        guard length <= rest.count else { throw FormatError.malformed }
        content = rest.prefix(length)
        encoded = bytes[..<(rest.startIndex + length)]
    }

    /// Whether the contents are further values.
    package var isConstructed: Bool { tag & 0x20 != 0 }

    /// Returns the nested values of a constructed value.
    package func children() throws -> [ASN1Value] {
        guard isConstructed else { throw FormatError.malformed }
        var values: [ASN1Value] = []
        var rest = content
        while !rest.isEmpty {
            let value = try ASN1Value(rest, depth: depth + 1)
            values.append(value)
            rest = rest.dropFirst(value.encoded.count)
        }
        return values
    }

    /// Returns the nested value at a path of indexes.
    package func child(_ path: Int...) throws -> ASN1Value {
        try path.reduce(self) { value, index in
            let children = try value.children()
            guard children.indices.contains(index) else { throw FormatError.malformed }
            return children[index]
        }
    }

    /// Returns the contents of a string, which BER may split into pieces.
    package func bytes() throws -> [UInt8] {
        isConstructed ? try children().flatMap { try $0.bytes() } : Array(content)
    }

    /// Returns the bytes of a BIT STRING, without the count of unused bits.
    package func bits() throws -> [UInt8] {
        guard tag == 0x03, !content.isEmpty else { throw FormatError.malformed }
        return Array(content.dropFirst())
    }

    /// Returns a non-negative INTEGER of at most 7 bytes, which may have an implicit tag.
    package func integer(tag expected: UInt8 = 0x02) throws -> Int {
        guard tag == expected, content.count <= 7, let first = content.first, first < 0x80 else {
            throw FormatError.malformed
        }
        return content.reduce(0) { $0 << 8 | Int($1) }
    }

    /// Returns a UTCTime or a GeneralizedTime (RFC 5280, 4.1.2.5) in seconds since 1970. As in
    /// Java, it may end with an offset from UTC instead of `Z`.
    func time() throws -> Int64 {
        guard tag == 0x17 || tag == 0x18 else { throw FormatError.malformed }
        var rest = content
        func number(_ range: ClosedRange<Int>) throws -> Int {
            let digits = [rest.popFirst(), rest.popFirst()].map { Int($0 ?? 0) - 0x30 }
            let value: Int = digits[0] * 10 + digits[1]
            guard digits.allSatisfy((0...9).contains), range.contains(value) else {
                throw FormatError.malformed
            }
            return value
        }
        func minutes() throws -> Int { try number(0...23) * 60 + number(0...59) }
        var year = try number(0...99)
        if tag == 0x18 {
            year = try year * 100 + number(0...99)
        } else {
            year += year < 50 ? 2000 : 1900
        }
        var seconds = try CalendarDate.days(year, number(1...12), number(1...31)) * 86_400
        seconds += try minutes() * 60 + number(0...59)
        switch rest.popFirst() {
        case UInt8(ascii: "Z"): break
        case UInt8(ascii: "+"): seconds -= try minutes() * 60
        case UInt8(ascii: "-"): seconds += try minutes() * 60
        default: throw FormatError.malformed
        }
        guard rest.isEmpty else { throw FormatError.malformed }
        return Int64(seconds)
    }

    /// Returns an OBJECT IDENTIFIER in dotted form, such as `2.5.4.3`.
    package func objectID() throws -> String {
        guard tag == 0x06, let last = content.last, last < 0x80 else { throw FormatError.malformed }
        var arcs: [UInt128] = []
        // An arc under 2.25 is a UUID.
        var arc: UInt128 = 0
        for byte in content {
            guard arc >> 121 == 0 else { throw FormatError.malformed }
            arc = arc << 7 | UInt128(byte & 0x7F)
            guard byte < 0x80 else { continue }
            if arcs.isEmpty {
                let root = min(arc / 40, 2)
                arcs.append(root)
                arc -= root * 40
            }
            arcs.append(arc)
            arc = 0
        }
        return arcs.map { String($0) }.joined(separator: ".")
    }
}

extension String {
    /// Decodes big-endian UTF-16, the encoding of a BMPString.
    init(utf16BigEndian bytes: ArraySlice<UInt8>) {
        let units: [UInt16] = stride(from: bytes.startIndex, to: bytes.endIndex, by: 2).map {
            $0 + 1 < bytes.endIndex ? UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1]) : 0xFFFD
        }
        self.init(decoding: units, as: UTF16.self)
    }
}
