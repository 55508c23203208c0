import KafkaText
import MartletConnect

/// A record's topic, partition and offset, which identify it across retries.
struct RecordPosition: Hashable, CustomStringConvertible {
    let topic: String
    let partition: Int32
    let offset: Int64

    init(_ record: SinkRecord) {
        topic = record.originalTopic
        partition = record.originalPartition
        offset = record.offset
    }

    var description: String { "\(topic)-\(partition) at offset \(offset)" }
}

/// One action of a `_bulk` request.
struct BulkItem {
    enum Action: String {
        case index, create, update, delete
    }

    let place: RecordPosition
    let action: Action
    /// The document's index and id; nil if Elasticsearch generates the id.
    let document: String?
    /// Whether the action has an external version. Elasticsearch then rejects older versions, so
    /// replays are harmless.
    let isVersioned: Bool
    /// The action's part of the `_bulk` body: a metadata line and, except for a delete, a document
    /// line.
    let lines: [UInt8]
}

/// Converts records to bulk actions.
struct BulkItems {
    private let settings: ElasticsearchSettings
    private let topicsWithoutKey: Set<String>
    private let isUpsert: Bool
    private(set) var documents: DocumentWriter

    init(_ settings: ElasticsearchSettings) throws {
        self.settings = settings
        topicsWithoutKey = Set(settings.topicsWithoutKey ?? [])
        isUpsert = settings.writeMethod.lowercased() == "upsert"
        documents = try DocumentWriter(settings)
    }

    /// Returns the action for a record, or nil if the record changes nothing.
    ///
    /// - Throws: `DataError` if the record cannot be converted to a document.
    mutating func item(
        _ record: SinkRecord, to resource: Resource
    ) throws(DataError) -> BulkItem? {
        if record.value.value.isNull { return try deletion(record, resource) }
        let document = try documents.document(
            record.record, isDataStream: resource.isDataStream)
        let id = settings.generatesIDs && !isUpsert ? nil : try id(record)
        let action: BulkItem.Action =
            resource.isDataStream ? .create : isUpsert ? .update : .index
        let isVersioned = action == .index && id != nil && !ignoresKey(record.topic)
        let version = isVersioned ? try version(record) : nil
        var body = document
        if action == .update {
            body = Array("{\"doc\":".utf8) + document + Array(",\"doc_as_upsert\":true}".utf8)
        }
        return item(record, action, resource, id, version, body)
    }

    /// Handles a tombstone according to `behavior.on.null.values`. Nothing is deleted unless the
    /// document ID is the record key, because the tombstone could not identify the document.
    private func deletion(
        _ record: SinkRecord, _ resource: Resource
    ) throws(DataError) -> BulkItem? {
        switch settings.onNull.lowercased() {
        case "ignore": return nil
        case "delete":
            if ignoresKey(record.topic) || record.key.value.isNull { return nil }
            guard !resource.isDataStream else {
                throw DataError(
                    "the record has a null value, but documents cannot be deleted from data "
                        + "streams; set behavior.on.null.values=ignore to skip such records"
                )
            }
            // Delete without an external version in upsert mode: Elasticsearch versions upserted
            // documents itself, so their version may exceed the record's offset.
            let version = isUpsert ? nil : try version(record)
            return item(record, .delete, resource, try id(record), version, nil)
        default:
            throw DataError(
                "the record has a null value; set behavior.on.null.values to delete (to delete its "
                    + "document) or to ignore"
            )
        }
    }

    private func item(
        _ record: SinkRecord, _ action: BulkItem.Action, _ resource: Resource, _ id: String?,
        _ version: Int64?, _ body: [UInt8]?
    ) -> BulkItem {
        let target = JSONValue.members([
            "_index": .string(resource.name), "_id": id.map { .string($0) },
            "version": version.map { .integer($0) },
            "version_type": version.map { _ in .string("external") },
            "retry_on_conflict": action == .update ? .integer(5) : nil,
        ])
        var lines: [UInt8] = []
        lines.reserveCapacity(200 + (body?.count ?? 0))
        lines.append(JSONValue.object(JSONObject([(action.rawValue, target)])), .none)
        lines.append(UInt8(ascii: "\n"))
        if let body {
            lines += body
            lines.append(UInt8(ascii: "\n"))
        }
        return BulkItem(
            place: RecordPosition(record), action: action,
            document: id.map { "\(resource.name)/\($0)" }, isVersioned: version != nil,
            lines: lines)
    }

    private func ignoresKey(_ topic: String) -> Bool {
        settings.ignoresKey || topicsWithoutKey.contains(topic)
    }

    private func id(_ record: SinkRecord) throws(DataError) -> String {
        if ignoresKey(record.topic) {
            return "\(record.topic)+\(record.originalPartition)+\(record.offset)"
        }
        if let number = record.key.value.integer { return String(number) }
        guard let text = record.key.value.string, !text.isEmpty else {
            throw DataError(
                "the record key is used as the document id, so it must be a string or an integer; "
                    + "otherwise set key.ignore=true"
            )
        }
        return text
    }

    private func version(_ record: SinkRecord) throws(DataError) -> Int64 {
        guard let name = settings.versionHeader, !name.isEmpty else { return record.offset }
        let value = record.headers.last { $0.key.hasSameBytes(as: name) }?.content.value
        guard let value, let version = value.integer ?? value.string.flatMap({ Int64($0) }) else {
            throw DataError(
                "the header \(name) (external.version.header) is missing or is not an integer")
        }
        return version
    }
}
