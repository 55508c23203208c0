import KafkaText
import SchemaLanguages

/// A record of the topic that stores the registry's state.
package struct RegistryRecord: Sendable, Equatable {
    package let key: [UInt8]
    /// Nil for a tombstone.
    package let value: [UInt8]?
    /// The timestamp of a record that was read from the topic, in milliseconds since the epoch.
    package let timestamp: Int64?

    package init(key: [UInt8], value: [UInt8]?, timestamp: Int64? = nil) {
        self.timestamp = timestamp
        self.key = key
        self.value = value
    }

    /// A record without effect. Reading it proves that all earlier records have been read.
    package static let noop = RegistryRecord(key: RecordKey.noop.bytes, value: nil)
}

/// The key of a registry record. Compaction keeps the last record of each key, compared as bytes.
enum RecordKey: Sendable, Hashable {
    case schema(SubjectVersion)
    /// The settings of a subject or context; nil for the global ones.
    case config(String?)
    case mode(String?)
    case deleteSubject(String)
    case clearSubject(String?)
    case context(String)
    /// The key of a record without effect, which a writer appends and reads back to catch up with
    /// the topic.
    case noop
    /// A key type from another version of Confluent's registry, which is ignored.
    case unknown

    /// The key as Confluent's registry serializes it.
    var bytes: [UInt8] {
        switch self {
        case .schema(let location):
            Self.text(
                "SCHEMA",
                [
                    "subject": .string(location.subject.text),
                    "version": .integer(location.version),
                    "magic": .integer(1),
                ])
        case .config(let subject): Self.text("CONFIG", subject)
        case .mode(let subject): Self.text("MODE", subject)
        case .deleteSubject(let subject): Self.text("DELETE_SUBJECT", subject)
        case .clearSubject(let subject): Self.text("CLEAR_SUBJECT", subject)
        case .context(let context):
            Self.text(
                "CONTEXT",
                [
                    "tenant": .string("default"), "context": .string(context),
                    "magic": .integer(0),
                ])
        case .noop, .unknown: Self.text("NOOP", nil)
        }
    }

    static func == (a: RecordKey, b: RecordKey) -> Bool {
        a.isUnknown == b.isUnknown && a.bytes == b.bytes
    }

    func hash(into hasher: inout Hasher) { hasher.combine(bytes) }

    /// Unknown keys have the bytes of `noop`, but are not the same key.
    private var isUnknown: Bool { if case .unknown = self { true } else { false } }

    private static func text(_ type: String, _ subject: String?) -> [UInt8] {
        text(type, ["subject": subject.map(JSONValue.string), "magic": .integer(0)])
    }

    private static func text(
        _ type: String, _ members: KeyValuePairs<String, JSONValue?>
    ) -> [UInt8] {
        var object = JSONObject([("keytype", .string(type))])
        for (name, value) in members { if let value { object[name] = value } }
        return JSONValue.object(object).bytes
    }

    /// Parses a key, whose members may be in any order.
    ///
    /// - Throws: `DataError` for a malformed key.
    init(_ bytes: [UInt8]) throws(DataError) {
        let json = try JSONValue(parsing: bytes)
        let subject = json["subject"]?.string
        switch json["keytype"]?.string {
        case "SCHEMA":
            guard let subject, let version = json["version"]?.integer else {
                throw DataError("the SCHEMA key has no subject or version")
            }
            guard let magic = json["magic"]?.integer, (0...1).contains(magic) else {
                throw DataError("the SCHEMA key has an unsupported format version")
            }
            self = .schema(SubjectVersion(subject: SubjectName(subject), version: version))
        case "CONFIG": self = .config(subject)
        case "MODE": self = .mode(subject)
        case "DELETE_SUBJECT":
            guard let subject else { throw DataError("the DELETE_SUBJECT key has no subject") }
            self = .deleteSubject(subject)
        case "CLEAR_SUBJECT": self = .clearSubject(subject)
        case "CONTEXT": self = .context(json["context"]?.string ?? SubjectName.defaultContext)
        case "NOOP": self = .noop
        default: self = .unknown
        }
    }
}

extension RegisteredSchema {
    /// The record's value as Confluent's registry writes it: the type is omitted for Avro, as are
    /// empty fields.
    var value: [UInt8] {
        let references = content.references.map(\.json)
        return JSONValue.members([
            "subject": .string(subject.text), "version": .integer(version), "id": .integer(id),
            "schemaType": content.language == .avro ? nil : .string(content.language.rawValue),
            "references": references.isEmpty ? nil : .array(references),
            "metadata": content.metadata, "ruleSet": content.ruleSet,
            "schema": .string(content.text), "deleted": .boolean(isDeleted),
        ]).bytes
    }

    /// Parses a record's value.
    ///
    /// - Throws: `DataError` for a malformed value.
    init(_ location: SubjectVersion, _ json: JSONValue) throws(DataError) {
        guard let id = json["id"]?.integer, let text = json["schema"]?.string else {
            throw DataError("the schema record has no ID or schema text")
        }
        let type = json["schemaType"]?.string ?? SchemaLanguage.avro.rawValue
        guard let language = SchemaLanguage(rawValue: type) else {
            throw DataError("the schema record has the unknown schema type \(type)")
        }
        self.init(
            subject: location.subject, version: location.version, id: id,
            content: SchemaContent(
                language: language, text: text,
                references: SchemaReference.list(json["references"]),
                metadata: json["metadata"].filled, ruleSet: json["ruleSet"].filled),
            isDeleted: json["deleted"]?.boolean ?? false)
    }
}

extension SchemaReference {
    /// Parses a list of references, skipping incomplete ones.
    static func list(_ json: JSONValue?) -> [SchemaReference] {
        (json?.array ?? []).compactMap { reference in
            guard let name = reference["name"]?.string, let subject = reference["subject"]?.string
            else { return nil }
            return SchemaReference(
                name: name, subject: subject, version: reference["version"]?.integer ?? -1)
        }
    }
}

extension JSONValue? {
    /// The value, or nil if it is JSON null.
    var filled: JSONValue? { self == .some(.null) ? nil : self }
}
