import KafkaRecords
import KafkaText

/// A range of a partition's offsets in which the clusters differ.
struct RecordDifference: Equatable {
    /// The way in which they differ.
    enum Kind: Equatable {
        /// Only one side has records.
        case only(LinkSide)
        /// The records differ in these fields.
        case changed([String])
        /// The transaction is committed at one side, and aborted at the other.
        case committedOnly(LinkSide)
        /// Only one side has the final record of a key.
        case final(LinkSide, isTombstone: Bool)
        /// The copy starts after the source's records, and its retention does not explain that.
        case deleted
        /// The source has records beyond the end of the copy.
        case uncopied
        /// A batch cannot be read, for this reason.
        case damaged(LinkSide, String)
    }

    var kind: Kind
    var offsets: Range<Int64>
    /// In `_schemas`, the schema or setting that the record holds.
    var label: String?

    /// Whether retention or compaction during the comparison can have this result.
    var isDoubtful: Bool {
        if case .final = kind { return true }
        return kind == .deleted
    }
}

/// The keys and values of `_schemas`.
extension Record {
    /// Whether this is a record without effect, which a registry writes whenever it starts.
    var isRegistryNoop: Bool { Self.json(key)?["keytype"]?.string == "NOOP" }

    /// The subject, version and ID of a schema, or the type and subject of another record.
    var registryLabel: String? {
        guard let fields = Self.json(key), let type = fields["keytype"]?.string else { return nil }
        let parts = [
            type == "SCHEMA" ? nil : "\(type) record",
            fields["subject"]?.string.map { "subject \($0)" },
            fields["version"]?.integer.map { "version \($0)" },
            Self.json(value)?["id"]?.integer.map { "ID \($0)" },
        ]
        return parts.compactMap { $0 }.joined(separator: ", ")
    }

    /// A record that is not JSON is still compared, and is named by its offset.
    private static func json(_ bytes: [UInt8]?) -> JSONValue? {
        bytes.flatMap { try? JSONValue(parsing: $0) }
    }
}
