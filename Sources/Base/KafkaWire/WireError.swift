/// An error in decoding bytes from the network or from disk.
///
/// Invalid input always throws and never traps. The caller decides whether to close the connection
/// or discard the data.
public enum WireError: Error, Equatable, Sendable {
    /// The input ended early: a field requires `needed` bytes, but only `remaining` are left.
    case truncated(needed: Int, remaining: Int)
    /// A count or length is negative in a non-nullable field, or exceeds the remaining input.
    case badLength(Int)
    /// A variable-length integer is longer than its type allows (5 bytes for 32 bits, 10 for 64).
    case badVarint
    /// A string is not UTF-8.
    case badUTF8
    /// A struct carries more tagged fields than `WireLimits.taggedFields`, or tags out of order.
    case badTaggedFields
    /// The schema has no such version.
    case unsupportedVersion(Int16)
    /// Bytes are left over after the last field.
    case trailingBytes(Int)
    /// A value that the schema does not allow in this version (for the encoder: a field that this
    /// version cannot carry has a value other than its default).
    case badValue(String)
}

extension WireError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .truncated(let needed, let remaining):
            "the data is truncated: a field needs \(needed) bytes, but \(remaining) remain"
        case .badLength(let length): "invalid length or count \(length)"
        case .badVarint: "a varint is too long"
        case .badUTF8: "a string is not valid UTF-8"
        case .badTaggedFields: "tagged fields are out of order or too many"
        case .unsupportedVersion(let version): "version \(version) is not supported"
        case .trailingBytes(let count): "\(count) unexpected bytes follow the last field"
        case .badValue(let reason): reason
        }
    }
}

/// The decoder's limits. Each is checked before allocating.
public enum WireLimits {
    /// Maximum number of tagged fields in one struct. KIP-482 sets no limit; CVE-2026-111115 shows
    /// why one is needed.
    public static let taggedFields = 128
    /// Maximum number of elements in one array, regardless of the frame size.
    public static let arrayElements = 1_000_000
    /// The same limit for a response to a client. A broker can hold more items than one request
    /// may name, such as the producers of a partition.
    public static let responseArrayElements = 5_000_000
}
