/// The position of a value among those of one key in a window, session or join store. For a
/// session, the time is its end and the rank its start. Otherwise the rank numbers values with
/// equal times.
@usableFromInline struct TimeAndRank: Comparable {
    @usableFromInline var time: Int64
    @usableFromInline var rank: Int64 = 0

    @inlinable init(time: Int64, rank: Int64 = 0) {
        self.time = time
        self.rank = rank
    }
    @inlinable static func < (a: TimeAndRank, b: TimeAndRank) -> Bool {
        (a.time, a.rank) < (b.time, b.rank)
    }
}

/// The key suffix in a changelog of windows, sessions or join records, in Kafka Streams' format.
@frozen @usableFromInline enum WindowKeySuffix: Sendable {
    /// int64 time, int32 sequence number. The time is a window's start or a record's timestamp.
    case window
    /// int64 end, int64 start.
    case session

    @usableFromInline var size: Int { self == .window ? 12 : 16 }

    @inlinable func write(_ moment: TimeAndRank, _ bytes: inout [UInt8]) {
        bytes.append(bigEndian: moment.time)
        switch self {
        case .window: bytes.append(bigEndian: Int32(clamping: moment.rank))
        case .session: bytes.append(bigEndian: moment.rank)
        }
    }

    /// - Throws: `FormatError` for a key that is too short.
    @usableFromInline func moment(of key: Span<UInt8>) throws -> TimeAndRank {
        guard key.count >= size else {
            throw FormatError(
                "a changelog key of \(key.count) bytes is too short for a windowed store")
        }
        let first = key.count - size
        let rank: Int64 =
            self == .window
            ? Int64(key.integer(at: first + 8) as Int32) : key.integer(at: first + 8)
        return TimeAndRank(time: key.integer(at: first), rank: rank)
    }
}
