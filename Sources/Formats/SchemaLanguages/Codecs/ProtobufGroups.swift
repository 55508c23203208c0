import KafkaText
import KafkaWire

extension ProtobufWriter {
    /// Writes a message between a start-group and an end-group tag.
    mutating func group(_ field: Int, _ message: ProtobufWriter) {
        append(varint: UInt64(field) << 3 | 3)
        append(message)
        append(varint: UInt64(field) << 3 | 4)
    }
}

extension ProtobufReader {
    /// Returns the next field as `next()` does, but with groups. The value of a group is the range
    /// of its content. Nested groups are scanned once for each level, so each tag costs a step.
    mutating func nextWithGroups(_ budget: SchemaBudget) throws(DataError) -> (Int, Value)? {
        guard !isAtEnd else { return nil }
        let tag = try tag()
        guard tag.wireType == .startGroup else { return (tag.number, try value(of: tag)) }
        let group = try group(tag.number)
        try budget.spend(group.tagCount)
        return (tag.number, .range(group.content))
    }
}
