/// Computes the hash by which a foreign-key join recognizes a response to an outdated row.
///
/// Kafka Streams hashes the row's serialized value, and so does this type if the format has exactly
/// one encoding for each value. Any other format may serialize the same row differently later,
/// which would discard valid responses. Then the hash covers the foreign key instead: responses for
/// one foreign key arrive in order, so it is enough to discard those for other foreign keys.
@usableFromInline struct SubscriptionHash<ForeignKey, Value>: Sendable {
    /// How a response relates to the current row.
    @usableFromInline enum Match {
        case current
        case outdated
        /// The hash does not match, but the format may serialize the same row differently each
        /// time, so the row has to subscribe again.
        case unknown
    }

    @usableFromInline let foreignKeys: Format<ForeignKey>
    @usableFromInline let values: Format<Value>

    @inlinable init(_ foreignKeys: Format<ForeignKey>, _ values: Format<Value>) {
        self.foreignKeys = foreignKeys
        self.values = values
    }

    /// The upper half of a subscription hash that covers the foreign key instead of the row:
    /// "FKEYHASH" XOR the key format's encoding version.
    @inlinable var marker: UInt64 {
        0x464B_4559_4841_5348 ^ UInt64(truncatingIfNeeded: foreignKeys.encodingVersion)
    }

    /// Returns the hash for a row and the foreign key that it references.
    @inlinable func hash(_ value: Value, _ foreignKey: ForeignKey?) throws -> Murmur3 {
        guard values.hasSameBytes == nil else { return Murmur3(of: try values.bytes(value)) }
        guard let foreignKey else { return Murmur3(high: marker, low: 0) }
        return Murmur3(high: marker, low: Murmur3(of: try foreignKeys.bytes(foreignKey)).low)
    }

    /// Compares the hash of a response with the current row, which is `nil` if it was deleted.
    @inlinable func match(
        _ received: Murmur3?, _ value: Value?, _ foreignKey: () throws -> ForeignKey?
    ) throws -> Match {
        guard let received, let value else {
            return received == nil && value == nil ? .current : .outdated
        }
        if values.hasSameBytes == nil, received.high == marker {
            return try received == hash(value, foreignKey()) ? .current : .outdated
        }
        if received == Murmur3(of: try values.bytes(value)) { return .current }
        return values.hasSameBytes == nil ? .unknown : .outdated
    }
}
