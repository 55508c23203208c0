import KafkaText
import KafkaWire

/// The table property `martlet.offsets.TOPIC`: the table's owner, and how much of the topic it has.
///
/// Each snapshot of the writer sets the property in the same commit, and repeats it in its summary.
package struct TableOffsets: Equatable, Sendable {
    /// The start of the property's name.
    package static let prefix = "martlet.offsets."
    /// The maximum length of the property in bytes.
    package static let maxBytes = 8 << 20
    /// The maximum length in bytes of the copy in a summary. The metadata file has every summary,
    /// and each commit rewrites it.
    static let maxSummaryBytes = 2048

    /// The snapshot that set the offsets.
    struct Origin: Equatable {
        let id: Int64
        let sequenceNumber: Int64
    }

    var clusterID: String
    package var topicID: KafkaUUID
    /// The value of `martlet.table.mode`.
    var mode: String
    /// The value of `martlet.table.format`.
    var format: String
    /// `nil` until the first commit.
    var origin: Origin?
    /// The positions by partition. A partition beyond them was added later.
    package var positions: [LogPosition] = []
    package var state = TableState()

    /// The property's value.
    package var text: String {
        let rows = positions.map {
            JSONValue.array([.integer($0.offset), .integer(Int64($0.leaderEpoch))])
        }
        return JSONValue.members([
            "version": .integer(1), "clusterId": .string(clusterID),
            "topicId": .string(topicID.description), "mode": .string(mode),
            "format": .string(format), "snapshotId": origin.map { .integer($0.id) },
            "sequenceNumber": origin.map { .integer($0.sequenceNumber) },
            "partitions": origin.map { _ in .array(rows) },
            "state": state == TableState() ? nil : state.json,
        ]).description
    }
}

extension TableOffsets {
    /// Parses the property. Returns `nil` if it is invalid or of another version.
    package init?(_ text: String) {
        guard text.utf8.count <= Self.maxBytes, let json = try? JSONValue(parsing: text),
            json["version"]?.integer == 1, let clusterID = json["clusterId"]?.string,
            let topicID = json["topicId"]?.string.flatMap({ KafkaUUID($0) }),
            let mode = json["mode"]?.string, let format = json["format"]?.string
        else { return nil }
        self.init(clusterID: clusterID, topicID: topicID, mode: mode, format: format)
        state = TableState(json: json["state"] ?? .null)
        if json["snapshotId"] == nil, json["partitions"] == nil { return }
        guard let id = json["snapshotId"]?.int64, let number = json["sequenceNumber"]?.int64,
            let rows = json["partitions"]?.array
        else { return nil }
        origin = Origin(id: id, sequenceNumber: number)
        for row in rows {
            guard let row = row.array, row.count == 2, let offset = row[0].int64, offset >= 0,
                let epoch = row[1].int64.flatMap({ Int32(exactly: $0) })
            else { return nil }
            positions.append(LogPosition(offset: offset, leaderEpoch: epoch))
        }
    }
}
