import Crypto
import KafkaText
import SchemaLanguages

/// A named reference to a version of another subject.
package struct SchemaReference: Sendable, Hashable {
    package let name: String
    package let subject: String
    package let version: Int

    var json: JSONValue {
        .members([
            "name": .string(name), "subject": .string(subject), "version": .integer(version),
        ])
    }

    /// The parts by which references are compared and sorted.
    var key: (UTF8Key, UTF8Key, Int) { (UTF8Key(name), UTF8Key(subject), version) }

    package static func == (a: SchemaReference, b: SchemaReference) -> Bool { a.key == b.key }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(UTF8Key(name))
        hasher.combine(UTF8Key(subject))
        hasher.combine(version)
    }
}

/// The parts that define a schema's identity. Schemas with equal content share an ID.
struct SchemaContent: Sendable, Hashable {
    var language: SchemaLanguage
    var text: String
    var references: [SchemaReference] = []
    /// User-defined tags and properties, stored verbatim.
    var metadata: JSONValue?
    /// Rules that clients apply.
    var ruleSet: JSONValue?

    static func == (a: SchemaContent, b: SchemaContent) -> Bool {
        a.language == b.language && a.text.hasSameBytes(as: b.text) && a.references == b.references
            && a.metadata == b.metadata && a.ruleSet == b.ruleSet
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(UTF8Key(text))
        hasher.combine(references)
        hasher.combine(metadata)
        hasher.combine(ruleSet)
    }

    /// The GUID, computed as in Confluent's registry.
    fileprivate var guid: String {
        var hash = Insecure.MD5()
        hash.update(data: Array(text.utf8))
        for reference in references {
            hash.update(data: Array((reference.name + reference.subject).utf8))
            let version = UInt32(truncatingIfNeeded: reference.version)
            hash.update(data: [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: version >> $0) })
        }
        for (value, keys) in [
            (metadata, ["tags", "properties", "sensitive"]),
            (ruleSet, ["migrationRules", "domainRules", "encodingRules", "enableAt"]),
        ] {
            guard let value else { continue }
            hash.update(data: [1])
            for key in keys { value[key].map { Self.add($0, to: &hash) } }
        }
        return Hex.uuid(Array(hash.finalize()))
    }

    private static let ruleKeys = [
        "name", "doc", "kind", "mode", "type", "tags", "params", "expr", "onSuccess", "onFailure",
        "disabled",
    ]

    /// Adds the names and values of a schema's metadata or rule set to the MD5 hash for its GUID.
    private static func add(_ value: JSONValue, to hash: inout Insecure.MD5) {
        switch value {
        case .string(let text): hash.update(data: Array(text.utf8))
        case .boolean(true): hash.update(data: [1])
        case .array(let elements): for element in elements { add(element, to: &hash) }
        case .object(let object) where object["kind"] != nil || object["expr"] != nil:
            for key in ruleKeys { object[key].map { add($0, to: &hash) } }
        case .object(let object):
            // Keep sorting names as `String`s, with bytes breaking ties: another order would change
            // GUIDs that clients have stored.
            let members = object.members.sorted {
                ($0.name, UTF8Key($0.name)) < ($1.name, UTF8Key($1.name))
            }
            for member in members {
                hash.update(data: Array(member.name.utf8))
                add(member.value, to: &hash)
            }
        default: break
        }
    }
}

/// A version of a subject.
struct RegisteredSchema: Sendable {
    let subject: SubjectName
    let version: Int
    let id: Int
    let content: SchemaContent
    /// A context-independent ID derived from the content.
    let guid: String
    /// Whether the version is soft-deleted. It is then returned only by ID or with `deleted`.
    var isDeleted: Bool
    /// When the version's record was written, in milliseconds since the epoch.
    var timestamp: Int64?

    init(subject: SubjectName, version: Int, id: Int, content: SchemaContent, isDeleted: Bool) {
        self.subject = subject
        self.version = version
        self.id = id
        self.content = content
        self.isDeleted = isDeleted
        guid = content.guid
    }

    var location: SubjectVersion { SubjectVersion(subject: subject, version: version) }
}

/// The subject and version under which a schema is registered.
package struct SubjectVersion: Sendable, Hashable {
    let subject: SubjectName
    let version: Int
}

/// The mode that determines which changes are allowed.
enum RegistryMode: String, Sendable, CaseIterable {
    case readWrite = "READWRITE"
    case readOnly = "READONLY"
    /// Read-only, regardless of a subject's own mode.
    case readOnlyOverride = "READONLY_OVERRIDE"
    /// Schemas are registered with their original IDs and are not checked.
    case `import` = "IMPORT"
    /// Like `IMPORT`, for a registry that receives all of its schemas from another. Only the global
    /// context can have it.
    case forward = "FORWARD"

    /// Whether schemas bring their own IDs.
    var isImport: Bool { self == .import || self == .forward }
    var isReadOnly: Bool { self == .readOnly || self == .readOnlyOverride }
}
