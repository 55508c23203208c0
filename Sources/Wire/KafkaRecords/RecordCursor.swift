public import KafkaWire

/// The fields of one format-2 record, as ranges into its batch's payload. Nothing is copied.
public struct RecordFields: Equatable, Sendable {
    /// The range of the whole record, including its length prefix.
    public var range: Range<Int>
    public var attributes: Int8
    public var timestampDelta: Int64
    public var offsetDelta: Int32
    /// The byte range of the key in the payload, or `nil` for a null key.
    public var key: Range<Int>?
    /// The byte range of the value in the payload, or `nil` for a null value.
    public var value: Range<Int>?
    public var headerCount: Int
    /// The byte range of the record's headers in the payload, excluding the header count.
    public var headers: Range<Int>

    /// Returns the record's absolute offset, given its batch's header.
    public func offset(in header: RecordBatchHeader) -> Offset {
        header.baseOffset + Int64(offsetDelta)
    }
    /// Returns the record's timestamp, given its batch's header. With log-append time it is the
    /// batch's timestamp.
    public func timestamp(in header: RecordBatchHeader) -> Int64 {
        header.timestampType == .logAppendTime
            ? header.maxTimestamp : header.baseTimestamp &+ timestampDelta
    }
}

/// Iterates over the decompressed records of a format-2 batch without allocating.
///
/// A record consists of: length, attributes (1 byte), timestamp delta, offset delta, key, value,
/// header count, headers. All lengths, deltas and counts are zigzag varints, and a negative length
/// means null.
public struct RecordCursor: ~Escapable {
    let payload: RawSpan
    private var reader: WireReader
    /// The number of unread records, according to the header's count.
    public private(set) var remainingCount: Int

    /// Creates a cursor over `payload`, the decompressed bytes after the batch's header.
    ///
    /// - Throws: `invalid` for a record count that is negative or too large for the payload.
    @_lifetime(copy payload)
    public init(_ payload: RawSpan, header: RecordBatchHeader) throws(BatchError) {
        let count = Int(header.recordCount)
        // The smallest record has a byte for each of its seven parts.
        guard count >= 0, count <= payload.byteCount / 7 else {
            throw .invalid(
                "the batch's record count \(count) is impossible for \(payload.byteCount) bytes "
                    + "of records")
        }
        self.payload = payload
        self.reader = WireReader(payload)
        self.remainingCount = count
    }

    /// Returns the next record, or `nil` after the last.
    ///
    /// - Throws: `invalid` if the record's lengths are inconsistent, or if bytes remain after the
    ///   last record.
    public mutating func next() throws(BatchError) -> RecordFields? {
        guard remainingCount > 0 else { return nil }
        let fields: RecordFields
        do throws(WireError) {
            fields = try readRecord()
        } catch {
            throw .invalid(
                "record \(remainingCount) from the end of the batch is malformed: \(error)")
        }
        remainingCount -= 1
        guard remainingCount > 0 || reader.remaining == 0 else {
            throw .invalid("\(reader.remaining) unexpected bytes follow the batch's last record")
        }
        return fields
    }

    private mutating func readRecord() throws(WireError) -> RecordFields {
        let start = reader.offset
        let length = Int(try reader.readVarint())
        guard length >= 0 else { throw .badLength(length) }
        guard length <= reader.remaining else {
            throw .truncated(needed: length, remaining: reader.remaining)
        }
        let end = reader.offset + length
        let attributes = try reader.readInt8()
        let timestampDelta = try reader.readVarlong()
        let offsetDelta = try reader.readVarint()
        let key = try readField(before: end)
        let value = try readField(before: end)
        let count = Int(try reader.readVarint())
        let headersStart = reader.offset
        // A header has at least a byte for each of its two lengths.
        guard count >= 0, count <= (end - headersStart) / 2 else { throw .badLength(count) }
        for _ in 0..<count {
            guard try readField(before: end) != nil else { throw .badLength(-1) }
            _ = try readField(before: end)
        }
        guard reader.offset == end else { throw .badLength(length) }
        return RecordFields(
            range: start..<end, attributes: attributes, timestampDelta: timestampDelta,
            offsetDelta: offsetDelta, key: key, value: value, headerCount: count,
            headers: headersStart..<end)
    }

    /// Reads a length-prefixed field that must not extend past `end`. Returns `nil` for null.
    private mutating func readField(before end: Int) throws(WireError) -> Range<Int>? {
        let length = Int(try reader.readVarint())
        guard length >= 0 else { return nil }
        guard length <= end - reader.offset else {
            throw .truncated(needed: length, remaining: max(0, end - reader.offset))
        }
        let start = try reader.take(length)
        return start..<start + length
    }

    /// Returns a record with its key, value and headers copied.
    ///
    /// Invalid UTF-8 in header keys is replaced with U+FFFD, as in Kafka's Java client.
    public func record(
        _ fields: RecordFields, in header: RecordBatchHeader
    ) throws(BatchError) -> Record {
        Record(
            offset: fields.offset(in: header), timestamp: fields.timestamp(in: header),
            key: fields.key.map { payload.extracting($0).toArray() },
            value: fields.value.map { payload.extracting($0).toArray() },
            headers: fields.headerCount == 0 ? [] : try headers(of: fields))
    }

    /// Returns a copy of a record's headers.
    public func headers(of fields: RecordFields) throws(BatchError) -> [RecordHeader] {
        try Self.headers(payload.extracting(fields.headers), count: fields.headerCount)
    }

    /// Decodes and copies `count` record headers.
    ///
    /// - Throws: `invalid` for malformed bytes, which cannot happen if `next` has validated them.
    public static func headers(
        _ bytes: RawSpan, count: Int
    ) throws(BatchError) -> [RecordHeader] {
        var headers: [RecordHeader] = []
        var reader = WireReader(bytes)
        do throws(WireError) {
            for _ in 0..<count {
                let key = try reader.readRaw(Int(try reader.readVarint()))
                let length = Int(try reader.readVarint())
                let value = length < 0 ? nil : try reader.readRaw(length)
                headers.append(
                    RecordHeader(key: String(decoding: key, as: UTF8.self), value: value))
            }
        } catch {
            throw .invalid("a record's headers are malformed: \(error)")
        }
        return headers
    }
}
