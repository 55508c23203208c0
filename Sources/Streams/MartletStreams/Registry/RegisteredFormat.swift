import KafkaText
import Logging
import RegistryClient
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
        let (own, all) = try await registry.ask { requests in
            var all: [RegisteredSchema] = []
            if let schema {
                let id = try await requests.id(of: schema, under: subject, registers: true)
                all = [try RegisteredSchema(try await requests.schema(id: id))]
            } else {
                all = [try RegisteredSchema(try await requests.latest(under: subject))]
            }
            let own = all[0]
            // Load the subject's other versions too: state stores may hold values written with any
            // of them.
            for found in try await requests.all(under: subject) where found.id != own.id {
                all.append(try RegisteredSchema(found))
            }
            return (own, all)
        }
        let schemas = KnownSchemas(all, registry)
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
                let bytes = bytes.withUnsafeBufferPointer { Array($0) }
                guard let (prefix, start) = MessagePrefix.read(bytes, hasIndexes: false) else {
                    throw FormatError(
                        "the data (\(bytes.count) bytes) does not start with the schema "
                            + "registry's magic byte and a schema ID")
                }
                let written = try schemas.schema(prefix.schemaID)
                let json: JSONValue
                do throws(DataError) {
                    json = try written.codec.decode(Array(bytes[start...]))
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
                found.text,
                imports: found.imports.map { SchemaImport(name: $0.name, text: $0.text) },
                checks: .structure)
        } catch { throw FormatError("schema \(found.id) is not a valid Avro schema: \(error)") }
        codec = AvroCodec(schema, namesBranches: true)
    }
}

/// The writer schemas that a format can read. Unknown IDs are looked up in the background.
final class KnownSchemas: Sendable {
    private enum Entry {
        case known(RegisteredSchema)
        /// The registry does not have the schema, or it is not Avro.
        case refused(String)
        case asking
        /// No registry responded. The lookup is retried after `retry`.
        case away(String, retry: ContinuousClock.Instant)
    }

    private let registry: SchemaRegistry
    private let entries: Mutex<[Int32: Entry]>
    private static let log = Logger(label: "martlet.streams.schemas")
    private static let pause = Duration.seconds(1)

    init(_ schemas: [RegisteredSchema], _ registry: SchemaRegistry) {
        self.registry = registry
        entries = Mutex(
            Dictionary(schemas.map { ($0.id, .known($0)) }, uniquingKeysWith: { first, _ in first })
        )
    }

    /// - Throws: `FormatPending` while the lookup is pending; `FormatError` if the registry
    ///   rejected it.
    func schema(_ id: Int32) throws -> RegisteredSchema {
        var mustFetch = false
        let entry = entries.withLock { entries -> Entry in
            switch entries[id] {
            case nil: mustFetch = true
            case .away(_, let retry)?: mustFetch = retry <= .now
            case let entry?: return entry
            }
            if mustFetch { entries[id] = .asking }
            return entries[id] ?? .asking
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
                try await registry.ask { try RegisteredSchema(try await $0.schema(id: id)) })
        } catch let error as SchemaRegistryError where error.isRetriable {
            Self.log.warning("cannot fetch schema \(id); its records wait for a retry: \(error)")
            entry = .away("\(error)", retry: .now + Self.pause)
        } catch { entry = .refused("\(error)") }
        entries.withLock { $0[id] = entry }
    }
}
