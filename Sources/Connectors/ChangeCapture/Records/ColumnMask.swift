import ConnectCore
import KafkaText

/// Masks, hashes or truncates the values of a column, with the same results as Debezium.
enum ColumnMask: Sendable, Equatable {
    /// `column.truncate.to.N.chars`
    case truncate(length: Int)
    /// `column.mask.with.N.chars`
    case asterisks(count: Int)
    /// `column.mask.hash.ALGORITHM.with.salt.SALT`: hashes the value's Java serialization.
    case hashV1(MessageDigest, salt: String)
    /// `column.mask.hash.v2.ALGORITHM.with.salt.SALT`: hashes the value's UTF-8.
    case hashV2(MessageDigest, salt: String)

    /// The longest mask, in characters: the longest `varchar` that PostgreSQL can declare.
    static let maxAsterisks = 10_485_760

    /// Parses a config key that starts with one of `ColumnMaskRules.prefixes`.
    ///
    /// - Throws: `DataError` for a malformed key or an unsupported algorithm.
    init(key: String) throws(DataError) {
        if let match = key.wholeMatch(of: #/column\.truncate\.to\.([0-9]+)\.chars/#),
            let length = Int32(match.1)
        {
            self = .truncate(length: Int(length))
        } else if let match = key.wholeMatch(of: #/column\.mask\.with\.([0-9]+)\.chars/#) {
            guard let count = Int(match.1), count <= Self.maxAsterisks else {
                throw DataError("a column mask can have at most \(Self.maxAsterisks) characters")
            }
            self = .asterisks(count: count)
        } else if let match = key.wholeMatch(
            of: #/column\.mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+)/#)
        {
            guard let digest = MessageDigest(javaName: String(match.2)) else {
                let names = MessageDigest.allCases.map(\.rawValue).joined(separator: ", ")
                throw DataError("the algorithm \(match.2) is not supported. Use one of \(names)")
            }
            let salt = String(match.3)
            self = match.1 == nil ? .hashV1(digest, salt: salt) : .hashV2(digest, salt: salt)
        } else {
            throw DataError(
                "expected column.mask.with.N.chars, column.truncate.to.N.chars or "
                    + "column.mask.hash[.v2].ALGORITHM.with.salt.SALT")
        }
    }

    /// If several masks match a column, the one with the lowest precedence value applies.
    var precedence: Int {
        switch self {
        case .truncate: 0
        case .asterisks: 1
        case .hashV1: 2
        case .hashV2: 3
        }
    }

    /// Returns the parameters that mark the column's schema; none if the column is too short to
    /// truncate.
    func parameters(for column: DeclaredType) -> [ConnectSchema.Parameter] {
        guard case .truncate(let length) = self else { return [.init("masked", "true")] }
        return column.maxLength > length ? [.init("truncateLength", String(length))] : []
    }

    /// Whether the mask can change values of a column with this type and schema.
    func supports(_ column: DeclaredType, _ schema: ConnectSchema) -> Bool {
        guard case .truncate = self else { return column.isCharacterType }
        return schema.type == .string || (schema.type == .bytes && schema.name == nil)
    }

    /// Returns the masked value. The mask must support the column.
    func apply(to value: ConnectValue, of column: DeclaredType) -> ConnectValue {
        switch (self, value) {
        case (.asterisks(let count), _): .string(String(repeating: "*", count: count))
        case (.truncate(let length), .string(let text)) where column.maxLength > length:
            .string(Self.truncated(text, to: length))
        case (.truncate(let length), .bytes(let bytes)) where column.maxLength > length:
            .bytes(Array(bytes.prefix(length)))
        case (.hashV1(let digest, let salt), .string(let text)):
            Self.hash(Array(salt.utf8) + Self.javaSerialization(of: text), digest, column)
        case (.hashV2(let digest, let salt), .string(let text)):
            Self.hash(Array(salt.utf8) + text.utf8, digest, column)
        default: value
        }
    }

    private static func hash(
        _ bytes: [UInt8], _ digest: MessageDigest, _ column: DeclaredType
    ) -> ConnectValue {
        .string(
            String(decoding: digest.hexDigits(of: bytes).prefix(column.maxLength), as: UTF8.self))
    }

    /// Truncates a string to `length` UTF-16 units, as Java does. A split surrogate pair becomes
    /// `?`, as in Java's encoders.
    private static func truncated(_ text: String, to length: Int) -> String {
        guard text.utf8.count > length else { return text }
        var units = Array(text.utf16.prefix(length))
        if let last = units.last, UTF16.isLeadSurrogate(last) {
            units[units.count - 1] = UInt16(UInt8(ascii: "?"))
        }
        return String(decoding: units, as: UTF16.self)
    }

    /// The stream that `ObjectOutputStream` writes for one string, which is in modified UTF-8.
    private static func javaSerialization(of text: String) -> [UInt8] {
        let body = JavaArray.modifiedUTF8(text)
        let isLong = body.count > UInt16.max
        let length = (0..<(isLong ? 8 : 2)).reversed().map {
            UInt8(truncatingIfNeeded: body.count >> (8 * $0))
        }
        let header: [UInt8] = [0xac, 0xed, 0, 5, isLong ? 0x7c : 0x74]
        return header + length + body
    }
}

/// The `column.mask.*` and `column.truncate.*` keys of a config.
package struct ColumnMaskRules: Sendable {
    /// The prefixes of the column mask keys. A key with such a prefix that is not a valid mask is a
    /// config error.
    static let prefixes = ["column.mask.", "column.truncate."]

    private var rules: [(mask: ColumnMask, patterns: [NamePattern])] = []

    /// Parses the mask keys, and records an error for each that cannot be applied.
    init(_ values: inout PluginConfig) {
        for key in values.properties.keys.sortedByBytes()
        where Self.prefixes.contains(where: key.hasBytePrefix) {
            let patterns = values.patterns(ofMember: key)
            do throws(DataError) { rules.append((try ColumnMask(key: key), patterns)) } catch {
                values.reject(name: key, error.description)
            }
        }
    }

    /// The patterns of all masks.
    package var patterns: [NamePattern] { rules.flatMap { $0.patterns } }

    /// Returns the mask of a column; nil if no rule matches.
    ///
    /// - Parameter lineage: the table, then the partitioned tables above it, whose masks apply too.
    func mask(column: String, of lineage: [TableName]) -> ColumnMask? {
        let names = lineage.map { "\($0).\(column)" }
        return rules.filter { rule in names.contains(where: rule.patterns.match) }
            .map(\.mask).min { $0.precedence < $1.precedence }
    }
}
