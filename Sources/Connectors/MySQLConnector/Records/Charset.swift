import MySQLCore

/// A character set of the server. The tables of those that are not Unicode encodings are read from
/// the server, so that streamed strings equal the ones that the server converts for a snapshot.
enum Charset: Sendable {
    case utf8
    case utf16(isBigEndian: Bool)
    case utf32
    /// Each byte is the code point with its value.
    case binary
    /// Characters by their bytes as a big-endian number.
    case table([UInt32: Unicode.Scalar], isASCIISuperset: Bool)

    /// Returns nil for a character set that must be loaded.
    init?(builtIn name: String) {
        switch name.lowercased() {
        case "utf8", "utf8mb3", "utf8mb4", "ascii": self = .utf8
        case "utf16", "ucs2": self = .utf16(isBigEndian: true)
        case "utf16le": self = .utf16(isBigEndian: false)
        case "utf32": self = .utf32
        case "binary": self = .binary
        default: return nil
        }
    }

    /// Returns the maximum size of one character in a character set.
    static func maxBytes(of name: String) -> Int {
        switch name.lowercased() {
        case "utf8mb4", "utf16", "utf16le", "utf32", "gb18030": 4
        case "utf8", "utf8mb3", "ujis", "eucjpms": 3
        case "ucs2", "big5", "sjis", "cp932", "euckr", "gb2312", "gbk": 2
        default: 1
        }
    }

    /// Lets the server convert every byte sequence that can be a character.
    init(loading name: String, _ connection: MySQLConnection) async throws {
        let digit = "(" + (0..<16).map { "SELECT \($0) n" }.joined(separator: " UNION ALL ") + ")"
        let bytes = "(SELECT a.n * 16 + b.n n FROM \(digit) a, \(digit) b)"
        let pairs = "(SELECT c.n * 256 + d.n n FROM \(bytes) c, \(bytes) d)"
        var codes = ["SELECT n code FROM \(bytes) e"]
        let size = Self.maxBytes(of: name)
        if size > 1 { codes.append("SELECT n code FROM \(pairs) e WHERE n > 33023") }
        if size == 3 { codes.append("SELECT 9371648 + n code FROM \(pairs) e WHERE n > 41120") }
        if size == 4 {
            // GB 18030 numbers the rest of the Basic Multilingual Plane from 0x81308130.
            codes.append(
                "SELECT 2167439664 + n DIV 12600 * 16777216 + n DIV 1260 % 10 * 65536 + "
                    + "n DIV 10 % 126 * 256 + n % 10 code FROM \(pairs) e WHERE n < 39420")
        }
        var table: [UInt32: Unicode.Scalar] = [:]
        for source in codes {
            let text = "CONVERT(CONVERT(CHAR(code) USING \(name.quotedName)) USING utf8mb4)"
            for row in try await connection.query("SELECT code, \(text) FROM (\(source)) f") {
                guard let code = row[0].flatMap({ UInt32($0) }),
                    let scalars = row[1]?.unicodeScalars,
                    scalars.count == 1, let scalar = scalars.first, scalar != "?" || code == 0x3f
                else { continue }
                table[code] = scalar
            }
        }
        self = .table(table, isASCIISuperset: (0..<128).allSatisfy { table[$0]?.value == $0 })
    }

    /// Decodes a string. Bytes that are not a character become U+FFFD.
    func decode(_ bytes: ArraySlice<UInt8>) -> String {
        switch self {
        case .utf8: return bytes.utf8String
        case .binary: return String(decoding: bytes.map { UInt16($0) }, as: UTF16.self)
        case .utf16(let isBigEndian):
            let units: [UInt16] = Self.units(bytes)
            return String(decoding: isBigEndian ? units : units.map(\.byteSwapped), as: UTF16.self)
        case .utf32: return String(decoding: Self.units(bytes) as [UInt32], as: UTF32.self)
        case .table(let table, let isASCIISuperset):
            if isASCIISuperset, bytes.allSatisfy({ $0 < 0x80 }) { return bytes.utf8String }
            var text = String.UnicodeScalarView()
            var rest = bytes
            while !rest.isEmpty { text.append(Self.next(&rest, table)) }
            return String(text)
        }
    }

    private static func units<Unit: FixedWidthInteger>(_ bytes: ArraySlice<UInt8>) -> [Unit] {
        let size = Unit.bitWidth / 8
        return (0..<bytes.count / size).map { index in
            bytes.dropFirst(index * size).prefix(size).reduce(0) { $0 << 8 | Unit($1) }
        }
    }

    private static func next(
        _ bytes: inout ArraySlice<UInt8>, _ table: [UInt32: Unicode.Scalar]
    ) -> Unicode.Scalar {
        var code: UInt32 = 0
        for (index, byte) in bytes.prefix(4).enumerated() {
            code = code << 8 | UInt32(byte)
            guard let scalar = table[code] ?? (table.count > 256 ? supplementary(code) : nil) else {
                continue
            }
            bytes.removeFirst(index + 1)
            return scalar
        }
        // Skip the second byte of an unassigned pair too.
        bytes = bytes.dropFirst(table.count > 256 ? 2 : 1)
        return "\u{fffd}"
    }

    /// Returns a character beyond U+FFFF, which GB 18030 numbers from 0x90308130.
    private static func supplementary(_ code: UInt32) -> Unicode.Scalar? {
        let parts = [24, 16, 8, 0].map { Int(code >> UInt32($0) & 0xff) }
        guard parts[0] >= 0x90, (0x30...0x39).contains(parts[1]) else { return nil }
        let high = (parts[0] - 0x90) * 10 + parts[1] - 0x30
        return Unicode.Scalar(0x10000 + (high * 126 + parts[2] - 0x81) * 10 + parts[3] - 0x30)
    }
}
