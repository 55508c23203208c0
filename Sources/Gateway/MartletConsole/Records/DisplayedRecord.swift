import ConsoleCore
import KafkaText
import MartletClient

/// A record as sent to the page: as text if possible, otherwise as base64, plus the decoded JSON of
/// data with a schema or a binary format.
struct DisplayedRecord: Sendable {
    /// The estimated memory in bytes of a header, not counting its key and value.
    private static let headerOverhead = 128
    /// The size limit for all displayed headers together, as a multiple of the limit for one value.
    private static let headersFactor = 4
    /// The size limit for the JSON decoded from a key or value with a schema, as a multiple of the
    /// limit for raw bytes.
    private static let decodedFactor = 8
    /// The size limit in bytes for the preview of a key or value, which fills one line.
    private static let previewBytes = 1024

    let json: JSONValue
    /// An estimate of the memory that `json` takes, in bytes.
    let size: Int

    /// - Parameter limit: the bytes of key, value and each header value that are included; their
    ///   full sizes are reported too. Headers that do not fit are counted in `omittedHeaders`.
    init(_ record: ConsumerRecord, limit: Int, _ formats: RecordFormats) {
        let all = record.headers
        var headers: [JSONValue] = []
        var headerBytes = 0
        for header in all {
            let bytes =
                Self.headerOverhead + header.key.utf8.count + min(header.value?.count ?? 0, limit)
            guard headerBytes + bytes <= limit * Self.headersFactor else { break }
            headerBytes += bytes
            headers.append(
                .object(["key": .string(header.key), "value": Self.show(header.value, limit, nil)]))
        }
        let key = Self.show(record.key, limit, formats.key(record), .payload)
        let value =
            formats.hiddenValue(record).map { Self.show($0, limit, nil, formats.preview) }
            ?? Self.show(record.value, limit, formats.value(record), formats.preview)
        let texts = [key, value].flatMap { $0.object?.members ?? [] }.compactMap(\.value.string)
        size = texts.reduce(1024 + 2 * headerBytes) { $0 + $1.utf8.count }
        json = .object([
            "partition": .integer(record.partition), "offset": .integer(record.offset.rawValue),
            "timestamp": .integer(record.timestamp),
            "leaderEpoch": .integer(record.leaderEpoch),
            "key": key, "value": value, "headers": .array(headers),
            "omittedHeaders": .integer(all.count - headers.count),
        ])
    }

    private static func show(
        _ bytes: [UInt8]?, _ limit: Int, _ data: DecodedData?, _ preview: RecordPreview? = nil
    ) -> JSONValue {
        guard let bytes else { return .null }
        var content: JSONObject = ["size": .integer(bytes.count)]
        if let data {
            // Decoding expands data, so allow more JSON if the raw bytes are within the limit.
            let maxBytes = bytes.count <= limit ? limit * Self.decodedFactor : limit
            content["data"] = .string(String(decoding: cut(data.json, maxBytes), as: UTF8.self))
            if data.json.count > maxBytes { content["isDataCut"] = .boolean(true) }
            content["format"] = .string(data.format)
            content["schema"] = data.schemaID.map { .integer($0) }
            content["message"] = data.message.map { .string($0) }
        }
        if let json = preview?.of(data?.json ?? bytes) {
            content["preview"] = .string(String(decoding: cut(json, previewBytes), as: UTF8.self))
        }
        if let text = text(cut(bytes, limit)) {
            content["text"] = .string(text)
        } else {
            content["base64"] = .string(Base64.encode(Array(bytes.prefix(limit))))
        }
        return .object(content)
    }

    /// Returns bytes as a string if they are UTF-8 without control characters.
    static func text(_ bytes: ArraySlice<UInt8>) -> String? {
        bytes.contains(where: isControl) ? nil : String(validating: bytes, as: UTF8.self)
    }

    /// Truncates UTF-8 to `limit` bytes without splitting a character.
    private static func cut(_ text: [UInt8], _ limit: Int) -> ArraySlice<UInt8> {
        var shown = text.prefix(limit)
        guard shown.count < text.count else { return shown }
        while let last = shown.last, last & 0xC0 == 0x80 { shown.removeLast() }
        if let last = shown.last, last & 0x80 != 0 { shown.removeLast() }
        return shown
    }

    /// Returns whether a byte is a control character other than tab, line feed or carriage return.
    private static func isControl(_ byte: UInt8) -> Bool {
        byte < 32 && byte != 9 && byte != 10 && byte != 13 || byte == 127
    }
}

extension BodyFields {
    /// Decodes bytes sent by the page as `null`, `{"text": …}` or `{"base64": …}`.
    func bytes(_ name: String) throws(ConsoleError) -> [UInt8]? {
        guard let fields = try self.fields(name) else { return nil }
        if let text = try fields.optionalText("text") { return Array(text.utf8) }
        guard let data = Base64.decode(try fields.text("base64")) else {
            throw ConsoleError(
                400, "the field '\(name).base64' in the request body is not valid Base64")
        }
        return data
    }
}
