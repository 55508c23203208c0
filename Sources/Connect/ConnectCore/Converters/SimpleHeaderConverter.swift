/// Writes header values as strings and infers their type on reading, so `true`, `7` and `[1,2]` are
/// not read back as strings.
struct SimpleHeaderConverter: HeaderConverter {
    init(_: [String: String]) {}

    func fromConnect(topic: String, header: String, _ data: SchemaAndValue) -> [UInt8]? {
        data.value.isNull ? nil : Array(data.value.headerText.utf8)
    }

    func toConnect(topic: String, header: String, _ bytes: [UInt8]?) -> SchemaAndValue {
        guard let bytes else { return .null }
        return TypeInference.value(String(decoding: bytes, as: UTF8.self))
    }
}
