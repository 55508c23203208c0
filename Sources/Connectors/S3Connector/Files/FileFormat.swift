import Crypto
import MartletConnect
import MartletParquet
import SchemaLanguages

/// Turns records into the content of files (`format.class`).
struct FileFormat {
    enum Kind: String, CaseIterable {
        case json = "JsonFormat"
        case avro = "AvroFormat"
        case bytes = "ByteArrayFormat"
        case parquet = "ParquetFormat"

        /// Whether a file has one schema for all of its records.
        var hasSchema: Bool { self == .avro || self == .parquet }

        /// Parses a format's class name, ignoring the Java package.
        ///
        /// - Parameter key: the config key, for the error.
        init(name: String, of key: String = "format.class") throws(SettingError) {
            guard let kind = Self(rawValue: String(name.split(separator: ".").last ?? "")) else {
                throw SettingError(
                    key, name,
                    "expected io.confluent.connect.s3.format.json.JsonFormat, ….avro.AvroFormat, "
                        + "….parquet.ParquetFormat or ….bytearray.ByteArrayFormat"
                )
            }
            self = kind
        }
    }

    let kind: Kind
    private let separator: [UInt8]
    private let packing: BlockFormat
    private let codec: ParquetCodec
    private var avro = AvroOptions()
    /// The memory budget for a Parquet row group, in bytes.
    private let groupSize: Int
    /// The most recent schema and its Avro text, as a cache.
    private var lastSchema: (schema: ConnectSchema?, text: String)?
    private var lastLayout: (schema: ConnectSchema, layout: ParquetLayout)?
    private var json: any Converter
    /// The file name extension.
    let fileExtension: String

    /// - Parameters:
    ///   - format: the format's class name; nil for that of `format.class`.
    ///   - key: the config key that has this name.
    /// - Throws: `SettingError` for an unsupported format.
    init(_ settings: S3Settings, name format: String? = nil, of key: String = "format.class") throws
    {
        let kind = try Kind(name: format ?? settings.format, of: key)
        // Other formats accept `parquet.codec` but ignore it.
        let name = kind == .parquet ? settings.parquetCodec.lowercased() : "none"
        guard let codec = ParquetCodec(rawValue: name) else {
            throw SettingError(
                "parquet.codec", settings.parquetCodec,
                "expected one of \(ParquetCodec.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        self.codec = codec
        groupSize = settings.partSize
        self.kind = kind
        avro.isEnhanced = settings.enhancesAvro
        avro.keepsMetadata = settings.writesConnectMetadata
        avro.allowsOptionalMapKeys = settings.allowsOptionalMapKeys
        // The Avro schema in a Parquet file must have the names of its columns.
        avro.scrubsNames = settings.scrubsNames && kind == .avro
        separator = Array(kind == .json ? "\n".utf8 : settings.separator.unescaped.utf8)
        let isPacked = settings.compression.lowercased() == "gzip"
        let end = isPacked ? ".gz" : ""
        switch kind {
        case .json: fileExtension = ".json" + end
        case .bytes: fileExtension = settings.bytesExtension + end
        case .avro: fileExtension = ".avro"
        case .parquet: fileExtension = codec.fileExtension
        }
        let level = settings.compressionLevel < 0 ? nil : settings.compressionLevel
        packing =
            kind == .avro
            ? .avro(AvroFile.Codec(rawValue: settings.avroCodec) ?? .null, marker: [])
            : isPacked ? .gzip(level: level) : .plain
        let converter = "org.apache.kafka.connect.json.JsonConverter"
        let plain = [
            "schemas.enable": "false", "converter.type": "value",
            "decimal.format": settings.decimalFormat,
        ]
        guard let json = try ConnectPlugins.converters[converter]?.make(plain) else {
            throw RunFailure("the built-in converter \(converter) is not registered")
        }
        self.json = json
    }

    /// Returns the body encoder and the header for a new file that starts with this record.
    mutating func start(
        _ record: ConnectRecord, key: String
    ) throws(DataError) -> (body: any FileBody, header: [UInt8]) {
        if kind == .parquet, let schema = record.value.schema {
            let writer = ParquetWriter(
                try layout(of: schema), codec, createdBy: "martlet version \(ConnectVersion.kafka)",
                avroSchema: avroText(of: schema),
                groupSize: groupSize)
            return (ParquetBody(writer), ParquetWriter.magic)
        }
        guard case .avro(let codec, _) = packing else { return (BlockBody(packing), []) }
        // Derive the sync marker from the object key, so that the same records produce the same
        // bytes.
        let marker = Array(SHA256.hash(data: Array(key.utf8)).prefix(16))
        let text = try text(of: record.value.schema)
        return (
            BlockBody(.avro(codec, marker: marker)),
            AvroFile.header(schema: text, codec: codec, marker: marker)
        )
    }

    /// Returns the Avro schema to embed in a Parquet file's metadata, or nil if the schema has
    /// names that are valid in Parquet but not in Avro.
    private func avroText(of schema: ConnectSchema) -> String? {
        do throws(DataError) { return try AvroSchemaGenerator.text(schema, avro) } catch {
            return nil
        }
    }

    private mutating func layout(of schema: ConnectSchema) throws(DataError) -> ParquetLayout {
        if let lastLayout, lastLayout.schema == schema { return lastLayout.layout }
        let layout = try ParquetLayout(schema, allowsOptionalMapKeys: avro.allowsOptionalMapKeys)
        lastLayout = (schema, layout)
        return layout
    }

    private mutating func text(of schema: ConnectSchema?) throws(DataError) -> String {
        if let lastSchema, lastSchema.schema == schema { return lastSchema.text }
        let text = try AvroSchemaGenerator.text(schema, avro)
        lastSchema = (schema, text)
        return text
    }

    /// Serializes a record, including any line separator.
    ///
    /// - Throws: `DataError` if the format cannot represent the value.
    mutating func content(_ record: ConnectRecord) throws(DataError) -> RecordContent {
        switch kind {
        case .json:
            let text = try json.fromConnect(topic: record.topic, record.value) ?? []
            return .bytes(text + separator)
        case .avro:
            let schema = record.value.schema
            // Validate the schema here, so that one that Avro cannot represent rejects only this
            // record.
            _ = try text(of: schema)
            var bytes: [UInt8] = []
            try AvroWriter.write(record.value.value, schema, avro, to: &bytes)
            return .bytes(bytes)
        case .parquet:
            let schema = try schema(of: record)
            let layout = try layout(of: schema)
            guard let value = record.value.value.struct else {
                throw DataError("the value is not a struct, but its schema is")
            }
            return .row(try ParquetRow(value, schema, layout))
        case .bytes:
            guard let bytes = record.value.value.bytes else {
                throw DataError(
                    "ByteArrayFormat requires the record value to be bytes; set "
                        + "value.converter=org.apache.kafka.connect.converters.ByteArrayConverter"
                )
            }
            return .bytes(bytes + separator)
        }
    }

    private func schema(of record: ConnectRecord) throws(DataError) -> ConnectSchema {
        if let schema = record.value.schema { return schema }
        throw DataError(
            "\(kind.rawValue) requires a schema, but the record value has none; set "
                + "value.converter.schemas.enable=true"
        )
    }
}

extension String {
    /// The string with the escapes `\n`, `\r`, `\t` and `\\` resolved.
    var unescaped: String {
        var text = ""
        var isEscaped = false
        for character in self {
            if isEscaped {
                text.append(["n": "\n", "r": "\r", "t": "\t"][character] ?? character)
                isEscaped = false
            } else if character == "\\" {
                isEscaped = true
            } else {
                text.append(character)
            }
        }
        return text
    }
}
