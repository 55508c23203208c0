import KafkaText

/// The state of a table's files after one commit.
package struct IcebergSnapshot: Equatable, Sendable {
    package var id: Int64
    package var parentID: Int64?
    package var sequenceNumber: Int64
    /// The time of creation, in milliseconds since 1970.
    package var timestamp: Int64
    /// The location of the manifest list.
    package var manifestList: String
    package var schemaID: Int?
    /// The JSON members that Martlet does not interpret.
    package var extra: JSONObject
    private var stored = StoredSummary()

    /// The summary as a valid JSON object of strings, or no bytes. Summaries are most of a table's
    /// metadata and are seldom read, so they are copied between files as text.
    private struct StoredSummary: Equatable {
        var bytes: [UInt8] = []

        var dictionary: [String: String] {
            guard !bytes.isEmpty else { return [:] }
            do { return try Dictionary(json: try JSONValue(parsing: bytes)) } catch {
                preconditionFailure("a validated snapshot summary is invalid: \(error)")
            }
        }

        static func == (a: Self, b: Self) -> Bool {
            a.bytes == b.bytes || a.dictionary == b.dictionary
        }
    }

    /// The `operation` and the statistics of the commit. Each access parses the summary.
    package var summary: [String: String] {
        get { stored.dictionary }
        set { stored.bytes = newValue.isEmpty ? [] : newValue.json.bytes }
    }

    package init(
        id: Int64, parentID: Int64?, sequenceNumber: Int64, timestamp: Int64, manifestList: String,
        summary: [String: String] = [:], schemaID: Int? = nil, extra: JSONObject = JSONObject()
    ) {
        self.id = id
        self.parentID = parentID
        self.sequenceNumber = sequenceNumber
        self.timestamp = timestamp
        self.manifestList = manifestList
        self.schemaID = schemaID
        self.extra = extra
        self.summary = summary
    }

    private static let names = [
        "snapshot-id", "parent-snapshot-id", "sequence-number", "timestamp-ms", "manifest-list",
        "schema-id",
    ]

    /// Reads the JSON form.
    init(from reader: inout JSONReader) throws(DataError) {
        var stored = StoredSummary()
        let json = try reader.object(streaming: "summary") { reader throws(DataError) in
            let start = reader.position
            var isFirst = true
            try reader.open(.brace)
            while try reader.next(until: .closingBrace, isFirst: &isFirst) {
                _ = (try reader.name(), try reader.string())
            }
            stored.bytes = reader.bytes.extracting(start..<reader.position).copied
        }
        let members = try Members(json, of: "a snapshot")
        self.init(
            id: try members.required("snapshot-id"),
            parentID: try members.optional("parent-snapshot-id"),
            // Snapshots from before an upgrade to version 2 have no sequence number.
            sequenceNumber: try members.optional("sequence-number") ?? 0,
            timestamp: try members.required("timestamp-ms"),
            manifestList: try members.required("manifest-list"),
            schemaID: try members.optional("schema-id"), extra: members.others(than: Self.names))
        self.stored = stored
    }

    private var jsonWithoutSummary: JSONValue {
        JSONValue.members([
            "snapshot-id": id.json, "parent-snapshot-id": parentID?.json,
            "sequence-number": sequenceNumber.json, "timestamp-ms": timestamp.json,
            "manifest-list": manifestList.json, "schema-id": schemaID?.json,
        ]).adding(extra)
    }

    /// Appends the JSON form.
    func write(to bytes: inout [UInt8]) {
        guard !stored.bytes.isEmpty else { return bytes.append(jsonWithoutSummary) }
        bytes.append(jsonWithoutSummary, streaming: "summary") { $0 += stored.bytes }
    }
}

extension IcebergSnapshot: MemberValue {
    init(json: JSONValue) throws(DataError) {
        self = try JSONReader.document(json.bytes, limit: .max, Self.init(from:))
    }

    var json: JSONValue {
        jsonWithoutSummary.adding(stored.bytes.isEmpty ? [:] : ["summary": summary.json])
    }
}

/// A branch or a tag, with its retention settings.
package struct SnapshotRef: Equatable, Sendable {
    package var snapshotID: Int64
    package var isTag: Bool
    package var minSnapshotsToKeep: Int?
    /// The age in milliseconds after which the branch's snapshots may expire.
    package var maxSnapshotAge: Int64?
    /// The age in milliseconds after which the reference itself may expire.
    package var maxRefAge: Int64?

    package init(
        snapshotID: Int64, isTag: Bool = false, minSnapshotsToKeep: Int? = nil,
        maxSnapshotAge: Int64? = nil, maxRefAge: Int64? = nil
    ) {
        self.snapshotID = snapshotID
        self.isTag = isTag
        self.minSnapshotsToKeep = minSnapshotsToKeep
        self.maxSnapshotAge = maxSnapshotAge
        self.maxRefAge = maxRefAge
    }
}

extension SnapshotRef: MemberValue {
    init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "a snapshot reference")
        let type = (try members.required("type") as String).lowercased()
        guard type == "branch" || type == "tag" else {
            throw DataError("a snapshot reference must be a branch or a tag, not \"\(type)\"")
        }
        self.init(
            snapshotID: try members.required("snapshot-id"), isTag: type == "tag",
            minSnapshotsToKeep: try members.optional("min-snapshots-to-keep"),
            maxSnapshotAge: try members.optional("max-snapshot-age-ms"),
            maxRefAge: try members.optional("max-ref-age-ms"))
    }

    var json: JSONValue {
        .members([
            "snapshot-id": snapshotID.json, "type": isTag ? "tag" : "branch",
            "min-snapshots-to-keep": minSnapshotsToKeep?.json,
            "max-snapshot-age-ms": maxSnapshotAge?.json, "max-ref-age-ms": maxRefAge?.json,
        ])
    }
}

/// A change of the current snapshot, at a time in milliseconds since 1970.
package struct SnapshotLogEntry: Equatable, Sendable {
    package let snapshotID: Int64
    package let timestamp: Int64
}

extension SnapshotLogEntry: MemberValue {
    init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "an entry")
        snapshotID = try members.required("snapshot-id")
        timestamp = try members.required("timestamp-ms")
    }

    var json: JSONValue { ["timestamp-ms": timestamp.json, "snapshot-id": snapshotID.json] }
}

/// An earlier metadata file, and its time in milliseconds since 1970.
package struct MetadataLogEntry: Equatable, Sendable {
    package let file: String
    package let timestamp: Int64
}

extension MetadataLogEntry: MemberValue {
    init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "an entry")
        file = try members.required("metadata-file")
        timestamp = try members.required("timestamp-ms")
    }

    var json: JSONValue { ["timestamp-ms": timestamp.json, "metadata-file": file.json] }
}
