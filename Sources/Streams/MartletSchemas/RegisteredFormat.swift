import KafkaText
import Logging
import MartletRegistryClient
import SchemaLanguages
public import StreamsCore
import Synchronization

extension Format where Value: Codable & SendableMetatype {
    /// Avro in Confluent's wire format: a zero byte, the schema's registry ID, and the value,
    /// encoded through `Codable`.
    ///
    ///     let registry = SchemaRegistry("http://localhost:8082")
    ///     let orders = Topic(
    ///         "orders", key: .utf8,
    ///         value: try await .registered(Order.self, subject: "orders-value", in: registry))
    ///
    /// Values written with other schemas can be read too; missing fields get this schema's
    /// defaults. The registry is queried before the application starts, and afterwards only for
    /// unknown schemas, whose records wait for the lookup.
    ///
    /// - Parameters:
    ///   - subject: the registry subject: the topic name plus `-value` for values, or `-key` for
    ///     keys.
    ///   - schema: the Avro schema as JSON, which is registered if it is new. Defaults to the
    ///     subject's latest schema.
    /// - Throws: `SchemaRegistryError`; `FormatError` for a schema that is not Avro.
    public static func registered(
        _: Value.Type = Value.self, subject: String, schema: String? = nil,
        in registry: SchemaRegistry
    ) async throws -> Format {
        // Load the subject's other versions too: state stores may hold values written with any of
        // them.
        let (found, all) = try await registry.ask {
            (
                try await $0.writerSchema(schema, .avro, under: subject),
                try await $0.all(under: subject)
            )
        }
        let schemas = try KnownSchemas([found] + all, registry) { try RegisteredSchema($0) }
        let own = try schemas.schema(found.id)
        let prefix = MessagePrefix(schemaID: own.id).bytes
        return Format(
            encodingVersion: Int64(own.id),
            write: { value, bytes in
                bytes += prefix
                do {
                    bytes += try own.codec.encode(try AvroEncoding.json(value, own.schema))
                } catch let error as DataError { throw FormatError(error.description) }
            },
            read: { bytes in
                let (prefix, payload) = try MessagePrefix.split(bytes, hasIndexes: false)
                let written = try schemas.schema(prefix.schemaID)
                let json: JSONValue
                do throws(DataError) {
                    json = try written.codec.decode(payload)
                } catch { throw FormatError(error.description) }
                return try AvroDecoding.value(json, written: written.schema, read: own.schema)
            })
    }
}

/// A schema with its registry ID.
struct RegisteredSchema: Sendable {
    let id: Int32
    let schema: AvroSchema
    let codec: AvroCodec

    init(_ found: SchemaRequests.Found) throws(FormatError) {
        id = found.id
        do {
            schema = try AvroSchema(
                found.text, imports: found.schemaImports, checks: .structure)
        } catch { throw FormatError("schema \(found.id) is not a valid Avro schema: \(error)") }
        codec = AvroCodec(schema, namesBranches: true)
    }
}

extension SchemaRequests {
    /// Returns the schema to write with: `text`, which is registered if it is new, or else the
    /// subject's latest one.
    func writerSchema(
        _ text: String?, _ language: SchemaLanguage, under subject: String
    ) async throws -> Found {
        guard let text else { return try await latest(under: subject) }
        return try await schema(
            id: try await id(of: text, language.rawValue, under: subject, registers: true))
    }
}

extension SchemaRequests.Found {
    var schemaImports: [SchemaImport] { imports.map { SchemaImport(name: $0.name, text: $0.text) } }
}

extension MessagePrefix {
    /// Splits a key or value into its prefix and payload.
    ///
    /// - Parameter hasIndexes: whether the schema's language is Protobuf.
    static func split(
        _ bytes: Span<UInt8>, hasIndexes: Bool
    ) throws(FormatError) -> (prefix: MessagePrefix, payload: [UInt8]) {
        let bytes = bytes.withUnsafeBufferPointer { Array($0) }
        guard let (prefix, start) = read(bytes, hasIndexes: hasIndexes) else {
            throw FormatError(
                "the data (\(bytes.count) bytes) does not start with the schema registry's magic "
                    + "byte and a schema ID")
        }
        return (prefix, Array(bytes[start...]))
    }
}

/// The writer schemas that a format can read. Unknown IDs are looked up in the background.
final class KnownSchemas<Schema: Sendable>: Sendable {
    private enum Entry {
        case known(Schema)
        /// The registry does not have the schema, or it is in another language.
        case refused(String)
        /// The calls of `Format.decode` that wait for the lookup.
        case asking([AsyncStream<Never>.Continuation])
        /// No registry responded. The lookup is retried after `retry`.
        case away(String, retry: ContinuousClock.Instant)
    }

    private let registry: SchemaRegistry
    private let entries: Mutex<[Int32: Entry]>
    private let parse: @Sendable (SchemaRequests.Found) throws -> Schema
    private static var log: Logger { Logger(label: "martlet.streams.schemas") }
    private static var pause: Duration { .seconds(1) }

    init(
        _ schemas: [SchemaRequests.Found], _ registry: SchemaRegistry,
        parse: @escaping @Sendable (SchemaRequests.Found) throws -> Schema
    ) throws {
        self.registry = registry
        self.parse = parse
        var known: [Int32: Entry] = [:]
        for found in schemas where known[found.id] == nil {
            known[found.id] = .known(try parse(found))
        }
        entries = Mutex(known)
    }

    /// - Throws: `FormatPending` while the lookup is pending; `FormatError` if the registry
    ///   rejected it.
    func schema(_ id: Int32) throws -> Schema {
        var mustFetch = false
        let entry = entries.withLock { entries -> Entry in
            switch entries[id] {
            case nil: mustFetch = true
            case .away(_, let retry)?: mustFetch = retry <= .now
            case .asking?: break
            case let entry?: return entry
            }
            if mustFetch { entries[id] = .asking([]) }
            if case .asking(let waits)? = entries[id], let wait = SchemaWait.current {
                entries[id] = .asking(waits + [wait.expectLookup()])
            }
            return entries[id] ?? .asking([])
        }
        if mustFetch { Task { await ask(id) } }
        switch entry {
        case .known(let schema): return schema
        case .refused(let reason): throw FormatError(reason)
        case .asking: throw FormatPending("schema \(id) is being fetched from the schema registry")
        case .away(let reason, _): throw FormatPending(reason)
        }
    }

    private func ask(_ id: Int32) async {
        let entry: Entry
        do {
            entry = .known(
                try await registry.ask { try parse(try await $0.schema(id: id)) })
        } catch let error as SchemaRegistryError where error.isRetriable {
            Self.log.warning("cannot fetch schema \(id); its records wait for a retry: \(error)")
            entry = .away("\(error)", retry: .now + Self.pause)
        } catch { entry = .refused("\(error)") }
        guard case .asking(let waits)? = entries.withLock({ $0.updateValue(entry, forKey: id) })
        else { preconditionFailure("only the lookup of a schema ends its pending state") }
        for wait in waits { wait.finish() }
    }
}
