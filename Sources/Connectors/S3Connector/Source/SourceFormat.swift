import MartletConnect
import MartletObjectStore

/// How the files of a source are read (`format.class`).
struct SourceFormat {
    private let kind: FileFormat.Kind
    private let separator: [UInt8]
    private let json: any Converter
    /// The file name extension, which `.gz` may follow.
    let fileExtension: String

    /// - Throws: `SettingError` for a format that cannot be read.
    init(_ settings: S3SourceSettings) throws(SettingError) {
        let kind = try FileFormat.Kind(name: settings.format)
        self.kind = kind
        separator = Array(kind == .json ? "\n".utf8 : settings.separator.unescaped.utf8)
        switch kind {
        case .json: fileExtension = ".json"
        case .avro: fileExtension = ".avro"
        case .parquet: fileExtension = ".parquet"
        case .bytes: fileExtension = settings.bytesExtension
        }
        let name = "org.apache.kafka.connect.json.JsonConverter"
        let properties = ["schemas.enable": String(settings.hasSchemas), "converter.type": "value"]
        do {
            guard let json = try ConnectPlugins.converters[name]?.make(properties) else {
                throw RunFailure("the built-in converter is not registered")
            }
            self.json = json
        } catch { throw SettingError("format.class", settings.format, "\(name): \(error)") }
    }

    func content(of object: StoredObject) -> any FileContent {
        kind == .parquet
            ? ParquetFile(size: object.size)
            : StreamedFile(size: object.size, parser(for: object.key))
    }

    func parser(for key: String) -> any FileParser {
        let parser: any FileParser =
            kind == .avro
            ? AvroParser() : LineParser(separator: separator, json: kind == .json ? json : nil)
        return key.hasSuffix(".gz") ? GzipParser(parser) : parser
    }
}
