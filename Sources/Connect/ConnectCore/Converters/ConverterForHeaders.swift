/// Lets a value converter also serve as a header converter.
extension HeaderConverter where Self: Converter {
    mutating func fromConnect(
        topic: String, header: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]? { try fromConnect(topic: topic, data) }

    mutating func toConnect(
        topic: String, header: String, _ bytes: [UInt8]?
    ) throws(DataError) -> SchemaAndValue { try toConnect(topic: topic, bytes) }
}
