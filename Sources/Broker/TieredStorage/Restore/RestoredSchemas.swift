import ClusterController
import KafkaRecords
import KafkaText
import NodeStatus
import RemoteLog

/// The schema IDs in the restored topic of a schema registry.
///
/// The lost registry may have issued further IDs, which clients have cached. The restore reserves
/// them with a soft-deleted schema, above whose ID any registry continues.
struct RestoredSchemas {
    private let generation: Int32
    private var ids: Set<Int> = []
    /// The highest ID of each context, by the context's prefix in a subject.
    private var highest: [UTF8Key: Int] = [UTF8Key(""): 0]

    /// - Parameter generation: That of the restored cluster.
    init(generation: Int32) { self.generation = generation }

    private var gap: Int { ReservedSchemaIDs.gap(generation: generation) }

    /// Applies a record of the topic. Like the registry, it skips a malformed one.
    mutating func replay(_ record: Record) {
        guard let json = record.value.flatMap(JSONValue.init(ifValid:)), json["schema"] != nil,
            let subject = json["subject"]?.string, let id = json["id"]?.integer, id <= Int32.max
        else { return }
        let name = subject.dropFirst().prefix { $0 != ":" }
        let context = UTF8Key(subject.hasPrefix(":.") && name != "." ? ":\(name):" : "")
        ids.insert(id)
        highest[context] = max(highest[context] ?? 0, id)
    }

    /// Returns whether a key or value starts with an ID that only the lost registry can have known.
    func lacksSchema(of field: [UInt8]?) -> Bool {
        guard let field, field.count >= 5, field[0] == 0 else { return false }
        let id = field[1..<5].reduce(0) { $0 << 8 | Int($1) }
        return !ids.contains(id) && highest.values.contains { id > $0 && id < $0 + gap }
    }

    /// The records that reserve IDs, one for each context that has IDs to spare.
    var reservations: [ClusterBackup.AppendedRecord] {
        highest.filter { $0.value + gap < Int32.max }.sorted { $0.key < $1.key }.map {
            context, id in
            let subject = JSONValue.string(context.string + ReservedSchemaIDs.subject)
            let key: JSONValue = [
                "keytype": .string("SCHEMA"), "subject": subject, "version": .integer(generation),
                "magic": .integer(1),
            ]
            let schema = #"{"type":"record","name":"MartletRestore\#(generation)","fields":[]}"#
            let value: JSONValue = [
                "subject": subject, "version": .integer(generation), "id": .integer(id + gap),
                "schema": .string(schema), "deleted": .boolean(true),
            ]
            return .init(key: key.bytes, value: value.bytes)
        }
    }
}

extension RestoredSchemas {
    /// Returns whether a compacted topic may be that of a schema registry, which can have any name.
    static func mayBeIn(_ topic: String, partitions: Int) -> Bool {
        partitions == 1 && !TopicName.isInternal(topic) && !topic.hasSuffix("-changelog")
    }

    /// Returns `_schemas`, and the other topics whose first record has a registry's key.
    ///
    /// - Parameter unusable: The keys of the objects that cannot be read.
    static func topics(
        among topics: [ClusterBackup.Topic], in survey: StoreSurvey, unusable: Set<String> = [],
        _ store: some SynchronousStore
    ) throws -> Set<String> {
        let candidates = topics.filter {
            $0.isUploaded && $0.name != TopicName.schemas
                && mayBeIn($0.name, partitions: $0.partitions.count)
        }
        var catalogs: [Catalog] = []
        for topic in candidates {
            guard let newest = survey.topics[topic.id]?.partitions[0]?.catalog else { continue }
            let parts = survey.points.compactMap { $0.content[newest.layout] }
            let pinned = parts.compactMap { survey.catalog(for: $0, newest.layout) }
            catalogs.append(newest)
            catalogs += pinned.filter { $0.version != newest.version }
        }
        var found: Set<String> = [TopicName.schemas]
        try store.forEach(catalogs.filter(\.isBackup)) { catalog, client, done in
            let usable = catalog.segments.split { $0.objectKeys.contains(where: unusable.contains) }
            guard let start = usable.first?.first?.used.lowerBound,
                let end = usable.first?.last?.used.upperBound
            else { return done(.success(())) }
            let visit = { (header: RecordBatchHeader, bytes: [UInt8]) -> Bool in
                guard let first = try RestoredLog.records(header, bytes).first else { return true }
                let key = first.key.flatMap(JSONValue.init(ifValid:))
                if key?["keytype"]?.string != nil, key?["magic"]?.integer != nil {
                    found.insert(catalog.topic)
                }
                return false
            }
            RestoredLog(catalog).read(start..<end, from: client, visit: visit) { result in
                // The restore may use another catalog. If it needs this object, it reports it.
                if case .failure(let error) = result, error.kind == .corrupt {
                    return done(.success(()))
                }
                done(result)
            }
        }
        return found
    }
}

extension JSONValue {
    /// Returns `nil` if the bytes are not JSON.
    init?(ifValid bytes: [UInt8]) {
        do throws(DataError) { self = try JSONValue(parsing: bytes) } catch { return nil }
    }
}
