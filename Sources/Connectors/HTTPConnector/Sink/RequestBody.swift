import MartletConnect

/// Serializes record values, singly or in batches, into request bodies (`request.body.format`).
struct RequestBody {
    private let isJSON: Bool
    private let prefix: [UInt8]
    private let separator: [UInt8]
    private let suffix: [UInt8]
    private var json: any Converter
    private var texts: RecordTexts
    private let replacements: BodyReplacements

    init(_ settings: HTTPSinkSettings) throws {
        isJSON = settings.bodyFormat.lowercased() == "json"
        let isArray = isJSON && settings.isArray
        prefix = Array((isArray ? "[" : settings.batchPrefix).utf8)
        separator = Array((isArray ? "," : settings.batchSeparator).utf8)
        suffix = Array((isArray ? "]" : settings.batchSuffix).utf8)
        let name = "org.apache.kafka.connect.json.JsonConverter"
        let properties = [
            "schemas.enable": "false", "converter.type": "value",
            "decimal.format": settings.decimalFormat,
        ]
        guard let json = try ConnectPlugins.converters[name]?.make(properties) else {
            throw RunFailure("the built-in converter \(name) is not registered")
        }
        self.json = json
        texts = try RecordTexts()
        replacements = try BodyReplacements(settings)
    }

    /// The default `Content-Type`, used unless the config sets one.
    var type: String { isJSON ? "application/json" : "text/plain; charset=utf-8" }

    mutating func content(_ record: ConnectRecord) throws(DataError) -> [UInt8] {
        let bytes =
            isJSON
            ? try json.fromConnect(topic: record.topic, record.value) ?? []
            : try texts.bytes(record.value)
        if replacements.isEmpty { return bytes }
        return try replacements.apply(
            to: bytes, topic: record.topic, key: try texts.text(record.key))
    }

    func joined(_ contents: [[UInt8]]) -> [UInt8] {
        prefix + Array(contents.joined(separator: separator)) + suffix
    }
}
