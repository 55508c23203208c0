import KafkaText
import Logging
import RegistryRequests
import SchemaLanguages
public import StreamsCore
import Synchronization

extension Format where Value: Codable & SendableMetatype {
    /// Avro as Confluent's serializers write it: a zero, the id that a registry has for the schema,
    /// and the value, by `Codable`.
    ///
    ///     let registry = SchemaRegistry("http://localhost:8081")
    ///     let orders = Topic(
    ///         "orders", key: .utf8,
    ///         value: try await .registered(Order.self, subject: "orders-value", in: registry))
    ///
    /// Values of other schemas are read, too: fields that they lack have the defaults of this one.
    /// The registry is asked before the application begins, and then only for schemas that are new
    /// to it, while their records wait.
    ///
    /// - Parameters:
    ///   - subject: what the registry has the schema under: of a topic's values, its name and
    ///     `-value`; of its keys, `-key`.
    ///   - schema: in Avro's JSON; it is registered where it is new. The subject's latest one
    ///     unless given.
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
            // States may have values of any version.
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
                    throw FormatError("\(bytes.count) bytes that name no schema of a registry")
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

/// A schema with the id that a registry has for it.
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
        } catch { throw FormatError("schema \(found.id) is not Avro: \(error)") }
        codec = AvroCodec(schema, namesBranches: true)
    }
}

/// The schemas that a format can read values of. Those that come up are asked for meanwhile.
final class KnownSchemas: Sendable {
    private enum Entry {
        case known(RegisteredSchema)
        /// The registry has it not, or it is none of Avro.
        case refused(String)
        case asking
        /// No registry has answered; it is asked again after this time.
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

    /// - Throws: `FormatPending` while the registry is asked, `FormatError` for what it refused.
    func schema(_ id: Int32) throws -> RegisteredSchema {
        var mustAsk = false
        let entry = entries.withLock { entries -> Entry in
            switch entries[id] {
            case nil: mustAsk = true
            case .away(_, let retry)?: mustAsk = retry <= .now
            case let entry?: return entry
            }
            if mustAsk { entries[id] = .asking }
            return entries[id] ?? .asking
        }
        if mustAsk { Task { await ask(id) } }
        switch entry {
        case .known(let schema): return schema
        case .refused(let reason): throw FormatError(reason)
        case .asking: throw FormatPending("schema \(id) is being looked up")
        case .away(let reason, _): throw FormatPending(reason)
        }
    }

    private func ask(_ id: Int32) async {
        let entry: Entry
        do {
            entry = .known(
                try await registry.ask { try RegisteredSchema(try await $0.schema(id: id)) })
        } catch let error as SchemaRegistryError where error.isRetriable {
            Self.log.warning("records of schema \(id) wait: \(error)")
            entry = .away("\(error)", retry: .now + Self.pause)
        } catch { entry = .refused("\(error)") }
        entries.withLock { $0[id] = entry }
    }
}
