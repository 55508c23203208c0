/// The prefix of a record's key or value in Confluent's wire format, which identifies the writer
/// schema.
///
/// It is a zero byte, the four-byte schema ID and, for Protobuf, the message's indexes in its file.
package struct MessagePrefix: Sendable, Equatable {
    /// The schema's registry ID.
    package let schemaID: Int32
    /// For Protobuf, the index of the top-level message, followed by those of nested messages.
    package let messageIndexes: [Int]

    package init(schemaID: Int32, messageIndexes: [Int] = []) {
        self.schemaID = schemaID
        self.messageIndexes = messageIndexes
    }

    /// Parses the prefix of a key or value. Returns nil if there is none.
    ///
    /// - Parameter hasIndexes: whether the schema's language is Protobuf.
    /// - Returns: the prefix and the offset of the payload.
    package static func read(
        _ bytes: [UInt8], hasIndexes: Bool
    ) -> (prefix: MessagePrefix, count: Int)? {
        guard bytes.count >= 5, bytes[0] == 0 else { return nil }
        let id = bytes[1..<5].reduce(Int32(0)) { $0 << 8 | Int32($1) }
        guard hasIndexes else { return (MessagePrefix(schemaID: id), 5) }
        // The indexes are encoded as Avro encodes longs.
        var cursor = AvroCursor(bytes, at: 5)
        guard let count = try? cursor.long(), (0...SchemaLimits.depth).contains(count) else {
            return nil
        }
        // A count of zero is shorthand for the common case of the first message.
        var indexes = count == 0 ? [0] : []
        for _ in 0..<count {
            guard let index = try? cursor.long(), index >= 0 else { return nil }
            indexes.append(index)
        }
        return (MessagePrefix(schemaID: id, messageIndexes: indexes), cursor.offset)
    }

    /// The prefix as bytes.
    package var bytes: [UInt8] {
        var bytes: [UInt8] = [0]
        for shift in [24, 16, 8, 0] { bytes.append(UInt8(truncatingIfNeeded: schemaID >> shift)) }
        if messageIndexes == [0] { return bytes + [0] }
        guard !messageIndexes.isEmpty else { return bytes }
        for number in [messageIndexes.count] + messageIndexes {
            bytes.append(zigZag: Int64(number))
        }
        return bytes
    }
}

extension [UInt8] {
    package mutating func append(zigZag value: Int64) {
        var rest = UInt64(bitPattern: value << 1 ^ value >> 63)
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }
}

extension ProtobufSchema {
    /// Returns the full name of the message at these indexes, or nil if there is none.
    package func message(at indexes: [Int]) -> String? {
        var messages = file.messages
        var name = file.package ?? ""
        for index in indexes {
            guard messages.indices.contains(index) else { return nil }
            name += (name.isEmpty ? "" : ".") + messages[index].name
            messages = messages[index].messages
        }
        return indexes.isEmpty ? nil : name
    }

    /// Returns the indexes of a message by its full name, or nil if it is not in the file.
    package func indexes(of message: String) -> [Int]? {
        let package = file.package.map { "\($0)." } ?? ""
        guard message.hasPrefix(package) else { return nil }
        var messages = file.messages
        var indexes: [Int] = []
        for name in message.dropFirst(package.count).split(separator: ".") {
            guard let index = messages.firstIndex(where: { $0.name == name }) else { return nil }
            indexes.append(index)
            messages = messages[index].messages
        }
        return indexes
    }
}
