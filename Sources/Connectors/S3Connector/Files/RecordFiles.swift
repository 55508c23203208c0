import MartletConnect

/// Serializes a record for the file of its value and, with `store.kafka.keys` and
/// `store.kafka.headers`, for the files of its key and its headers.
struct RecordFiles {
    /// The part of a record that a file holds. The raw value precedes the file's extension.
    enum Part: String, CaseIterable {
        case value = ""
        case key = ".keys"
        case headers = ".headers"
    }

    /// A part of a record, serialized.
    struct Piece {
        let part: Part
        /// The part as the value of a record.
        let record: ConnectRecord
        let content: RecordContent
    }

    private static let header = ConnectSchema.struct(["key": .string, "value": .string])
    private static let headerList = ConnectSchema.array(header)
    private static let headerEnvelope = ConnectSchema.struct(
        name: "RecordHeaders", ["headers": headerList])

    private var values: FileFormat
    private var keys: FileFormat?
    private var headers: FileFormat?
    private var headerText: any HeaderConverter
    /// The struct around the most recent key schema, as a cache.
    private var keyEnvelope: ConnectSchema?

    /// - Throws: `SettingError` for a format that is not supported.
    init(_ settings: S3Settings) throws {
        values = try FileFormat(settings)
        if settings.storesKeys {
            keys = try FileFormat(settings, name: settings.keysFormat, of: "keys.format.class")
        }
        if settings.storesHeaders {
            let key = "headers.format.class"
            headers = try FileFormat(settings, name: settings.headersFormat, of: key)
            guard headers?.kind != .bytes else {
                throw SettingError(
                    key, settings.headersFormat, "expected AvroFormat, JsonFormat or ParquetFormat")
            }
        }
        let name = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
        guard let converter = try ConnectPlugins.headerConverters[name]?.make([:]) else {
            throw RunFailure("the built-in converter \(name) is not registered")
        }
        headerText = converter
    }

    /// The formats that are in use.
    var kinds: [FileFormat.Kind] { [values, keys, headers].compactMap { $0?.kind } }

    /// Returns the schema on which the layout of the key file depends, if any.
    func keySchema(of record: ConnectRecord) -> ConnectSchema? {
        keys?.kind.hasSchema == true ? record.key.schema : nil
    }

    /// Returns the pieces of a record. A tombstone has none for its value.
    ///
    /// - Throws: `DataError` if a stored part is missing, or its format cannot represent it.
    mutating func pieces(of record: ConnectRecord) throws(DataError) -> [Piece] {
        var pieces: [Piece] = []
        if !record.value.value.isNull {
            pieces.append(Piece(part: .value, record: record, content: try values.content(record)))
        }
        if let kind = keys?.kind {
            let view = ConnectRecord(topic: record.topic, value: try key(of: record, kind))
            if let content = try keys?.content(view) {
                pieces.append(Piece(part: .key, record: view, content: content))
            }
        }
        if let kind = headers?.kind {
            let view = ConnectRecord(topic: record.topic, value: try headers(of: record, kind))
            if let content = try headers?.content(view) {
                pieces.append(Piece(part: .headers, record: view, content: content))
            }
        }
        return pieces
    }

    /// Returns a new object that starts with a piece.
    ///
    /// - Parameter key: returns the object key for a file name extension.
    mutating func start(_ piece: Piece, key: (String) -> String) throws(DataError) -> PendingObject
    {
        var format = (piece.part == .key ? keys : piece.part == .headers ? headers : nil) ?? values
        let name = key(piece.part.rawValue + format.fileExtension)
        let (body, header) = try format.start(piece.record, key: name)
        return PendingObject(key: name, body, header: header)
    }

    private mutating func key(
        of record: ConnectRecord, _ kind: FileFormat.Kind
    ) throws(DataError) -> SchemaAndValue {
        guard !record.key.value.isNull else {
            throw DataError("the record has no key, which store.kafka.keys=true requires")
        }
        // A row of Parquet is always a struct.
        guard kind == .parquet, let schema = record.key.schema else { return record.key }
        var envelope = keyEnvelope ?? Self.header
        if keyEnvelope?.fields.first?.schema != schema {
            envelope = .struct(name: "RecordKey", ["key": schema])
            keyEnvelope = envelope
        }
        return SchemaAndValue(envelope, .struct(ConnectStruct(envelope, [record.key.value])))
    }

    private mutating func headers(
        of record: ConnectRecord, _ kind: FileFormat.Kind
    ) throws(DataError) -> SchemaAndValue {
        guard !record.headers.isEmpty else {
            throw DataError("the record has no headers, which store.kafka.headers=true requires")
        }
        var list: [ConnectValue] = []
        for header in record.headers {
            let text = try headerText.fromConnect(
                topic: record.topic, header: header.key, header.content)
            guard let text else {
                throw DataError(
                    "the header \(header.key) is null, which store.kafka.headers=true cannot store; "
                        + "remove it with the DropHeaders transform")
            }
            let value = ConnectValue.string(String(decoding: text, as: UTF8.self))
            list.append(.struct(ConnectStruct(Self.header, [.string(header.key), value])))
        }
        guard kind != .avro else { return SchemaAndValue(Self.headerList, .array(list)) }
        return SchemaAndValue(
            Self.headerEnvelope, .struct(ConnectStruct(Self.headerEnvelope, [.array(list)])))
    }
}
