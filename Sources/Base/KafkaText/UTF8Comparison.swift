/// A string, or a container of strings, that can be compared by its UTF-8 bytes.
public protocol UTF8Comparable {
    /// The same container with ``UTF8Key`` in place of `String`.
    associatedtype Keys: Hashable

    /// The value with each string wrapped in a ``UTF8Key``.
    var utf8Keys: Keys { get }

    /// Returns whether the strings of both values have the same UTF-8 bytes.
    func hasSameBytes(as other: Self) -> Bool
}

extension String: UTF8Comparable {
    @inlinable public var utf8Keys: UTF8Key { UTF8Key(self) }

    /// Returns whether both strings have the same UTF-8 bytes. For ASCII it costs as much as `==`.
    @inlinable public func hasSameBytes(as other: String) -> Bool {
        // An ASCII string needs no byte comparison: every canonically equivalent string with other
        // bytes is longer, so equal lengths and `==` imply equal bytes.
        utf8.count == other.utf8.count && self == other
            && (isKnownASCII || utf8.elementsEqual(other.utf8))
    }

    /// Whether the string's storage is flagged as ASCII. Takes constant time.
    @inlinable var isKnownASCII: Bool { utf8Span.isKnownASCII }

    /// Whether a string with other bytes may be canonically equivalent to this one. In ASCII only
    /// "K", ";" and "`" have equivalents: U+212A, U+037E and U+1FEF.
    public var mayHaveEquivalentSpelling: Bool {
        utf8.contains { $0 >= 0x80 || "K;`".utf8.contains($0) }
    }

    /// The 64-bit FNV-1a hash of the bytes, which is the same in every process. It is part of the
    /// names of table files, and must not change.
    package var stableHash: UInt64 {
        utf8.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }
}

extension Optional: UTF8Comparable where Wrapped: UTF8Comparable {
    @inlinable public var utf8Keys: Wrapped.Keys? { map(\.utf8Keys) }

    @inlinable public func hasSameBytes(as other: Wrapped?) -> Bool {
        guard let self, let other else { return self == nil && other == nil }
        return self.hasSameBytes(as: other)
    }
}

extension Array: UTF8Comparable where Element: UTF8Comparable {
    @inlinable public var utf8Keys: [Element.Keys] { map(\.utf8Keys) }

    @inlinable public func hasSameBytes(as other: [Element]) -> Bool {
        count == other.count && elementsEqual(other) { $0.hasSameBytes(as: $1) }
    }
}

/// Makes the synthesized `Equatable` and `Hashable` conformances of a type use the UTF-8 bytes of
/// a property. The property keeps its type. See ``UTF8Key``.
@propertyWrapper
public struct ComparedByBytes<Value: UTF8Comparable>: Hashable, CustomDebugStringConvertible {
    /// The property's value.
    public var wrappedValue: Value

    /// Wraps the property's initial value.
    @inlinable public init(wrappedValue: Value) { self.wrappedValue = wrappedValue }

    @inlinable public static func == (left: Self, right: Self) -> Bool {
        left.wrappedValue.hasSameBytes(as: right.wrappedValue)
    }

    @inlinable public func hash(into hasher: inout Hasher) { hasher.combine(wrappedValue.utf8Keys) }

    public var debugDescription: String { String(reflecting: wrappedValue) }
}

extension ComparedByBytes: Sendable where Value: Sendable {}

extension StringProtocol {
    /// Splits at each occurrence of the scalar `separator`. Unlike `split`, it finds a separator
    /// that forms one `Character` with a neighbor, such as a comma before a combining mark, and it
    /// does not split at a canonically equivalent scalar.
    public func splitScalars(
        separator: Unicode.Scalar, maxSplits: Int = .max, omittingEmptySubsequences: Bool = true
    ) -> [Substring] {
        Substring(self).unicodeScalars.split(
            separator: separator, maxSplits: maxSplits,
            omittingEmptySubsequences: omittingEmptySubsequences
        ).map { Substring($0) }
    }

    /// Returns the string without `prefix`, or `nil` if its UTF-8 bytes do not begin with it.
    public func droppingBytePrefix(_ prefix: String) -> Substring? {
        guard hasBytePrefix(prefix) else { return nil }
        return Substring(Substring(self).unicodeScalars.dropFirst(prefix.unicodeScalars.count))
    }
}
