/// A foreign-key join's request from a row to the row that it references in the other table.
@usableFromInline struct Subscription<Primary: Sendable>: Sendable {
    /// The requested action, numbered as in Kafka Streams.
    @usableFromInline enum Instruction: UInt8, Sendable {
        /// Unsubscribes without a response. The row now has another foreign key, whose subscription
        /// gets the response.
        case leave = 0
        /// Unsubscribes and requests a response. The row was deleted or has no foreign key.
        case unsubscribeAndRespond = 1
        /// Subscribes and requests a response even if the referenced row does not exist.
        case answer = 2
        case respondIfPresent = 3
    }

    /// The hash of the row's value; `nil` if it was deleted. The response echoes it, so that
    /// responses to outdated values can be detected.
    @usableFromInline let hash: Murmur3?
    @usableFromInline let instruction: Instruction
    /// The key of the row.
    @usableFromInline let primary: Primary
    /// The row's partition, to which the response is sent.
    @usableFromInline let partition: Int32

    @inlinable init(
        hash: Murmur3?, instruction: Instruction, primary: Primary, partition: Int32
    ) {
        self.hash = hash
        self.instruction = instruction
        self.primary = primary
        self.partition = partition
    }
}

/// The response from the referenced row.
@usableFromInline struct SubscriptionResponse<Value: Sendable>: Sendable {
    @usableFromInline let hash: Murmur3?
    /// The value of the referenced row; `nil` if there is no such row.
    @usableFromInline let value: Value?
    /// The destination partition. It is not serialized.
    @usableFromInline var partition: Int32 = -1

    @inlinable init(hash: Murmur3?, value: Value?, partition: Int32 = -1) {
        self.hash = hash
        self.value = value
        self.partition = partition
    }
}

extension Format {
    /// Kafka Streams' format, version 1, for the subscriptions of a foreign-key join.
    @inlinable static func subscription<Primary>(_ primary: Format<Primary>) -> Format
    where Value == Subscription<Primary> {
        Format(
            write: { subscription, bytes in
                bytes += [subscription.hash == nil ? 0x81 : 1, subscription.instruction.rawValue]
                subscription.hash?.write(&bytes)
                try primary.write(subscription.primary, &bytes)
                bytes += subscription.partition.bigEndianBytes
            },
            read: { bytes in
                let start = bytes.isEmpty || bytes[0] & 0x80 != 0 ? 2 : 18
                guard bytes.count >= start + 4, bytes[0] & 0x7f == 1,
                    let instruction = Subscription<Primary>.Instruction(rawValue: bytes[1])
                else {
                    throw FormatError(
                        "the data (\(bytes.count) bytes) is not a version 1 foreign-key join "
                            + "subscription")
                }
                return Subscription(
                    hash: start == 2 ? nil : Murmur3(bytes, at: 2), instruction: instruction,
                    primary: try primary.read(bytes.extracting(start..<bytes.count - 4)),
                    partition: bytes.integer(at: bytes.count - 4))
            })
    }

    /// Kafka Streams' format for subscription responses. As there, an empty value is
    /// indistinguishable from none.
    @inlinable static func answer<Row>(_ row: Format<Row>) -> Format
    where Value == SubscriptionResponse<Row> {
        Format(
            write: { answer, bytes in
                bytes.append(answer.hash == nil ? 0x80 : 0)
                answer.hash?.write(&bytes)
                if let value = answer.value { try row.write(value, &bytes) }
            },
            read: { bytes in
                let start = bytes.isEmpty || bytes[0] & 0x80 != 0 ? 1 : 17
                guard bytes.count >= start, bytes[0] & 0x7f == 0 else {
                    throw FormatError(
                        "the data (\(bytes.count) bytes) is not a foreign-key join subscription "
                            + "response")
                }
                return SubscriptionResponse(
                    hash: start == 1 ? nil : Murmur3(bytes, at: 1),
                    value: bytes.count == start ? nil : try row.read(bytes.extracting(start...)))
            })
    }
}

extension Murmur3 {
    @usableFromInline init(_ bytes: Span<UInt8>, at position: Int) {
        self.init(high: bytes.integer(at: position), low: bytes.integer(at: position + 8))
    }

    @usableFromInline func write(_ bytes: inout [UInt8]) {
        bytes += high.bigEndianBytes + low.bigEndianBytes
    }
}
