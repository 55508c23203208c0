/// A string that is compared, hashed and sorted by its UTF-8 bytes, as Kafka compares identifiers.
///
/// `String` treats canonically equivalent Unicode as equal: "é" as one scalar equals "e" followed
/// by a combining accent. To Kafka those are two users, two groups or two keys.
public struct UTF8Key: Hashable, Comparable, Sendable, CustomStringConvertible,
    ExpressibleByStringLiteral
{
    /// The string, with the bytes that it was created with.
    public let string: String

    /// Wraps `string` without copying it.
    @inlinable public init(_ string: String) { self.string = string }

    @inlinable public init(stringLiteral value: String) { string = value }

    public var description: String { string }

    @inlinable public static func == (left: UTF8Key, right: UTF8Key) -> Bool {
        left.string.hasSameBytes(as: right.string)
    }

    public static func < (left: UTF8Key, right: UTF8Key) -> Bool {
        if left.string.isKnownASCII, right.string.isKnownASCII { return left.string < right.string }
        return left.string.utf8.lexicographicallyPrecedes(right.string.utf8)
    }

    public func hash(into hasher: inout Hasher) {
        var string = string
        // Safe: the pointer does not outlive the closure.
        string.withUTF8 { unsafe hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        // Hash a terminator, 0xFF, which never occurs in UTF-8, so that ("ab", "c") and ("a", "bc")
        // hash differently.
        hasher.combine(UInt8.max)
    }
}

extension StringProtocol {
    /// Returns whether both strings have the same UTF-8 bytes. Use it instead of `==` for
    /// identifiers, keys and secrets.
    @inlinable public func hasSameBytes(as other: some StringProtocol) -> Bool {
        utf8.count == other.utf8.count && utf8.elementsEqual(other.utf8)
    }

    /// Returns whether the UTF-8 bytes begin with those of `prefix`. Use it instead of `hasPrefix`,
    /// which compares whole characters by canonical equivalence.
    @inlinable public func hasBytePrefix(_ prefix: some StringProtocol) -> Bool {
        utf8.starts(with: prefix.utf8)
    }
}

extension Sequence<String> {
    /// Returns the strings in the order of their UTF-8 bytes.
    public func sortedByBytes() -> [String] {
        sorted { UTF8Key($0) < UTF8Key($1) }
    }

    /// Returns whether one of the strings has the same UTF-8 bytes as `string`.
    public func containsBytes(of string: String) -> Bool {
        contains { $0.hasSameBytes(as: string) }
    }
}
