import KafkaText
import MartletRegistryClient
import SchemaLanguages
public import StreamsCore

extension Format {
    /// Protobuf in the wire format of Confluent's serializers: a zero byte, the schema's registry
    /// ID, the message's position in the schema, and the message, as a library such as
    /// swift-protobuf serializes it.
    ///
    ///     let format = try await Format<Shop_Order>.registeredProtobuf(
    ///         subject: "orders-value", message: Shop_Order.protoMessageName, in: registry,
    ///         write: { try $0.serializedBytes() }, read: { try .init(serializedBytes: $0) })
    ///
    /// Reading fails for a record of another message type. Records with an unknown schema ID wait
    /// for its lookup.
    ///
    /// - Parameters:
    ///   - subject: the registry subject: the topic name plus `-value` or `-key`.
    ///   - schema: the text of the `.proto` file, which is registered if it is new. Defaults to the
    ///     subject's latest schema, which may have references.
    ///   - message: the full name of the message type. Defaults to the schema's first message.
    /// - Throws: `SchemaRegistryError`; `FormatError` if the schema lacks the message.
    public static func registeredProtobuf(
        subject: String, schema: String? = nil, message: String? = nil, in registry: SchemaRegistry,
        write: @escaping @Sendable (Value) throws -> [UInt8],
        read: @escaping @Sendable ([UInt8]) throws -> Value
    ) async throws -> Format {
        try await RegisteredMessage(subject, schema, message, registry).format(write, read)
    }
}

extension Format where Value: Codable & SendableMetatype {
    /// Protobuf in the wire format of Confluent's serializers, for a `Codable` type without
    /// generated code. Properties have the fields' lowerCamelCase names; enums are strings.
    ///
    /// Fields are written in name order, including those with default values. Every Protobuf
    /// library reads that, but writes other bytes, so use generated code for keys that must match
    /// those of other producers.
    ///
    /// - Parameters: as for `registeredProtobuf(subject:schema:message:in:write:read:)`.
    public static func registeredProtobuf(
        _: Value.Type = Value.self, subject: String, schema: String? = nil, message: String? = nil,
        in registry: SchemaRegistry
    ) async throws -> Format {
        let registered = try await RegisteredMessage(subject, schema, message, registry)
        let codec = ProtobufCodec(registered.schema)
        let name = registered.name
        return registered.format(
            { value in
                let json = try registryJSON(value, allowsNonFinite: true)
                do throws(DataError) {
                    return try codec.encode(try JSONValue(parsing: json), as: name)
                } catch { throw FormatError(error.description) }
            },
            { bytes in
                let json: JSONValue
                do throws(DataError) { json = try codec.decode(bytes, as: name) } catch {
                    throw FormatError(error.description)
                }
                return try ProtobufDecoding(json).decode(Value.self)
            })
    }
}

/// A message type in a registered Protobuf schema.
private struct RegisteredMessage: Sendable {
    let schema: ProtobufSchema
    /// The message's full name.
    let name: String
    private let prefix: MessagePrefix
    private let writers: KnownSchemas<ProtobufSchema>

    init(
        _ subject: String, _ text: String?, _ message: String?, _ registry: SchemaRegistry
    ) async throws {
        let (own, all) = try await registry.ask {
            (
                try await $0.writerSchema(text, .protobuf, under: subject),
                try await $0.all(under: subject)
            )
        }
        schema = try Self.parse(own)
        guard let name = message ?? schema.message(at: [0]), let indexes = schema.indexes(of: name)
        else {
            throw FormatError(
                "schema \(own.id) of \(subject) has no message \(message ?? "type"): pass the "
                    + "full name of one of its messages, including the package")
        }
        self.name = name
        prefix = MessagePrefix(schemaID: own.id, messageIndexes: indexes)
        writers = try KnownSchemas([own] + all, registry) { try Self.parse($0) }
    }

    private static func parse(_ found: SchemaRequests.Found) throws(FormatError) -> ProtobufSchema {
        do {
            return try ProtobufSchema(found.text, imports: found.schemaImports, checks: .structure)
        } catch { throw FormatError("schema \(found.id) is not a valid Protobuf schema: \(error)") }
    }

    /// Returns the format that adds the prefix to, and removes it from, these functions' bytes.
    func format<Value>(
        _ write: @escaping @Sendable (Value) throws -> [UInt8],
        _ read: @escaping @Sendable ([UInt8]) throws -> Value
    ) -> Format<Value> {
        let prefixBytes = prefix.bytes
        return Format(
            encodingVersion: Int64(prefix.schemaID),
            write: { value, bytes in bytes += prefixBytes + (try write(value)) },
            read: { bytes in
                let (written, payload) = try MessagePrefix.split(bytes, hasIndexes: true)
                if written != prefix { try checkType(of: written) }
                return try read(payload)
            })
    }

    /// Protobuf parsers accept most messages of another type, and return wrong values for them.
    private func checkType(of written: MessagePrefix) throws {
        let type = try writers.schema(written.schemaID).message(at: written.messageIndexes)
        guard type != name else { return }
        throw FormatError(
            "expected the message \(name), got \(type ?? "an unknown one") of schema "
                + "\(written.schemaID)")
    }
}
