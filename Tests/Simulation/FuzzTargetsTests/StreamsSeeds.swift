extension Seeds {
    /// Changelog entries and offset metadata, in the formats of Kafka Streams and MartletStreams.
    static let streams: [String: [[UInt8]]] = {
        func join(_ parts: [UInt8]...) -> [UInt8] { parts.flatMap { $0 } }
        func long(_ value: Int64) -> [UInt8] {
            (0..<8).reversed().map { (index: Int) in UInt8(truncatingIfNeeded: value >> (8 * index))
            }
        }
        func int(_ value: Int64) -> [UInt8] { Array(long(value).suffix(4)) }
        func field(_ text: String) -> [UInt8] { int(Int64(text.utf8.count)) + Array(text.utf8) }
        let null = int(-1)
        let context = join(
            long(1000), long(7), field("t"), int(0), int(2), field("a"), field("b"), field("c"),
            null)
        let suppressed = [
            join(context, field("old"), int(-2), field("new"), long(900)),
            join(context, null, field("old"), null, long(900)),
            join([0x80], context, [2, 110, 111, 2]), join(long(900), [110, 1]),
        ]
        let joined = [
            join([0], long(1000), [107], int(1)), join(context, null, null, field("v"), long(0)),
            join([1], int(2), field("\u{1}a"), field("\u{1}b")),
        ]
        let metadata = [
            join([1], long(1000)), join([2], long(1000), int(1), field("s"), long(900)),
        ]
        return [
            "streams-record-context": [context, join(long(0), long(-1), field(""), null, int(0))],
            "streams-suppress-buffer": suppressed, "streams-join-buffer": joined,
            "streams-offset-metadata": metadata,
        ]
    }()
}
