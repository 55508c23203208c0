import KafkaText

/// The name of a file that this module writes: `TIME-SEQUENCE-OWNER-RANDOM-KIND`.
///
/// Listings have no ages or authors, so orphan removal relies on the name alone.
struct OwnFileName: Equatable, CustomStringConvertible {
    /// The endings of the names.
    enum Kind: String {
        case data = "data.parquet"
        case deletes = "deletes.parquet"
        case manifest = "manifest.avro"
        case manifestList = "snapshot.avro"
    }

    /// The creation time, in milliseconds since 1970.
    let time: Int64
    /// The table's last sequence number at that time, as far as the writer knew.
    let sequenceNumber: Int64
    /// A hash of the cluster's id and the table's UUID.
    let owner: UInt64
    let random: UInt64
    let kind: Kind

    var description: String {
        "\(time)-\(sequenceNumber)-\(Hex.encode(number: owner))-\(Hex.encode(number: random))-"
            + kind.rawValue
    }
}

extension OwnFileName {
    /// Parses the last component of a location. Returns nil unless it has exactly this form.
    init?(location: String) {
        let name = location.fileName
        let parts = name.split(separator: "-", maxSplits: 4)
        guard parts.count == 5, let time = Int64(parts[0]), let sequence = Int64(parts[1]),
            let owner = UInt64(parts[2], radix: 16), let random = UInt64(parts[3], radix: 16),
            let kind = Kind(rawValue: String(parts[4]))
        else { return nil }
        self.init(time: time, sequenceNumber: sequence, owner: owner, random: random, kind: kind)
        guard description == name else { return nil }
    }
}

extension String {
    /// The part of a location after its last slash.
    var fileName: String {
        let start = utf8.lastIndex(of: UInt8(ascii: "/")).map { utf8.index(after: $0) }
        return String(decoding: utf8[(start ?? startIndex)...], as: UTF8.self)
    }
}
