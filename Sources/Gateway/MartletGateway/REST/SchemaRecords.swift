import ClientCore
import KafkaText
import MartletRegistry
import RESTCore
import RegistryService
import SchemaLanguages

/// Encodes and decodes keys and values with the schemas in the gateway's registry.
struct SchemaRecords: Sendable {
    /// The maximum number of JSON values in a key or value that has a schema.
    static let maxValues = 1_000_000
    /// A v2 produce request fails with 413 if its encoded keys and values exceed this many bytes
    /// while more remain to be encoded. Schema defaults can make a record far larger than its JSON.
    static let maxEncodedBytes = 64 << 20

    let registry: RegistryResponder

    /// Returns the codec and subject for the schema that a request specifies, registering the
    /// schema if it is new.
    ///
    /// - Parameter part: `key` or `value`.
    private func codec(
        _ choice: SchemaChoice, _ language: SchemaLanguage?, _ topic: String, _ part: String
    ) async throws(RESTError) -> (codec: SchemaCodec, subject: String) {
        let usesRecordName = choice.strategy != .topicName
        let prefix = choice.strategy == .topicRecordName ? "\(topic)-" : ""
        var subject = choice.subject ?? "\(topic)-\(part)"
        do throws(RegistryError) {
            let codec: SchemaCodec
            if let text = choice.text {
                (codec, subject) = try await registry.codec(
                    text, language ?? .avro, prefix: usesRecordName ? prefix : subject,
                    appendsRecordName: usesRecordName)
            } else if let id = choice.id {
                codec = try await registry.codec(
                    forWriting: id, subject: usesRecordName ? "" : subject)
                if usesRecordName {
                    guard let name = codec.recordName else { throw .noRecordName }
                    subject = prefix + name
                }
            } else {
                codec = try await registry.codec(version: choice.version, of: subject)
            }
            guard language == nil || codec.language == language else {
                throw RegistryError(
                    42203,
                    "Schema \(codec.id) has type \(codec.language.rawValue), but the request "
                        + "specifies "
                        + (language?.rawValue ?? ""))
            }
            return (codec, subject)
        } catch { throw RESTError(error) }
    }

    /// Encodes the records of a v2 body. Returns them with their schema IDs.
    func encode(
        _ body: ProduceBody, _ format: EmbeddedFormat, _ topic: String,
        _ memory: MemoryBudget.Reservation
    ) async throws(RESTError) -> (records: [ProducerRecord], key: Int32?, value: Int32?) {
        var records = body.records
        let parts: [(path: WritableKeyPath<ProducerRecord, [UInt8]?>, name: String, SchemaChoice?)]
        parts = [(\.key, "key", body.keySchema), (\.value, "value", body.valueSchema)]
        var ids: [Int32?] = []
        let reserved = memory.bytes
        var encodedBytes = 0
        for (path, name, choice) in parts {
            guard records.contains(where: { $0[keyPath: path] != nil }) else {
                ids.append(nil)
                continue
            }
            guard let choice else {
                throw RESTError(
                    422, name == "key" ? 42201 : 42202,
                    "The records have \(name)s but no \(name) schema. Specify \(name)_schema or "
                        + "\(name)_schema_id")
            }
            let (codec, _) = try await codec(choice, format.language, topic, name)
            ids.append(codec.id)
            let budget = SchemaBudget()
            for index in records.indices {
                guard encodedBytes <= Self.maxEncodedBytes else {
                    throw RESTError(
                        413,
                        "The encoded records have more than \(Self.maxEncodedBytes) bytes. Split "
                            + "them into several requests")
                }
                try await memory.grow(to: reserved + encodedBytes)
                defer { encodedBytes += records[index][keyPath: path]?.count ?? 0 }
                records[index][keyPath: path] = try Self.encode(
                    records[index][keyPath: path], codec, "records[\(index)].\(name)", budget)
            }
        }
        return (records, ids[0], ids[1])
    }

    /// Encodes the key and value of a v3 record.
    func encode(_ document: RecordDocument) async throws(RESTError) -> RecordDocument {
        var document = document
        let topic = document.record.topic
        if let choice = document.keySchema {
            let (codec, subject) = try await codec(
                choice, document.keyFormat?.language, topic, "key")
            document.record.key = try Self.encode(document.record.key, codec, "key")
            (document.keyFormat, document.keySchema) = Self.known(codec, subject)
        }
        if let choice = document.valueSchema {
            let (codec, subject) = try await codec(
                choice, document.valueFormat?.language, topic, "value")
            document.record.value = try Self.encode(document.record.value, codec, "value")
            (document.valueFormat, document.valueSchema) = Self.known(codec, subject)
        }
        return document
    }

    private static func known(
        _ codec: SchemaCodec, _ subject: String
    ) -> (DataFormat, SchemaChoice) {
        var choice = SchemaChoice()
        choice.id = codec.id
        choice.subject = subject
        let format: DataFormat =
            switch codec.language {
            case .avro: .avro
            case .json: .jsonSchema
            case .protobuf: .protobuf
            }
        return (format, choice)
    }

    private static func encode(
        _ json: [UInt8]?, _ codec: SchemaCodec, _ path: String,
        _ budget: SchemaBudget = SchemaBudget()
    ) throws(RESTError) -> [UInt8]? {
        // Count the JSON values only if the text is long enough to exceed the limit.
        if let json, json.count > maxValues, case let count = JSONValueCount.count(in: json),
            count > maxValues
        {
            throw .tooManyValues(path, count: count, limit: maxValues)
        }
        guard let json else { return nil }
        do throws(DataError) { return try codec.encode(json, budget: budget) } catch {
            throw .invalidData(path, error.description)
        }
    }

    /// Decodes a consumed key or value to JSON. Returns nil for null. A key without a schema is
    /// read as a string, since many topics have a schema only for their values.
    func decode(_ data: [UInt8]?, of topic: String, isKey: Bool) async throws(RESTError) -> [UInt8]?
    {
        guard let data else { return nil }
        guard let id = SchemaCodec.id(of: data) else {
            if isKey, let text = String(validating: data, as: UTF8.self) {
                return JSONValue.string(text).bytes
            }
            throw .invalidData(
                isKey ? "key" : "value",
                "the data is not in the schema registry's wire format. Use a consumer instance "
                    + "with the format binary")
        }
        let codec: SchemaCodec
        do throws(RegistryError) {
            codec = try await registry.codec(id, subject: topic + (isKey ? "-key" : "-value"))
        } catch {
            throw RESTError(error)
        }
        do throws(DataError) { return try codec.decode(data) } catch {
            throw .invalidData("data", error.description)
        }
    }
}

extension RESTError {
    init(_ error: RegistryError) { self.init(error.status, error.code, error.message) }
}

extension EmbeddedFormat {
    var language: SchemaLanguage? {
        switch self {
        case .avro: .avro
        case .jsonSchema: .json
        case .protobuf: .protobuf
        case .json, .binary: nil
        }
    }
}

extension DataFormat {
    var language: SchemaLanguage? {
        switch self {
        case .avro: .avro
        case .jsonSchema: .json
        case .protobuf: .protobuf
        case .json, .binary, .string: nil
        }
    }
}
