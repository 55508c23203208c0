import KafkaWire

/// Validates the records of a batch, which arrive in parts of any size, without storing them. It
/// accepts the same encodings as `RecordCursor`.
struct RecordScanner {
    private enum Field {
        case length, attributes, timestampDelta, offsetDelta, keyLength, valueLength, headerCount
        case headerKeyLength, headerValueLength
    }

    /// The fields of a record to which a topic's rules apply.
    private struct Fields {
        var timestampDelta: Int64 = 0
        var offsetDelta = 0
        var hasKey = false
    }

    /// The error that has stopped the scan.
    private(set) var failure: BatchError?
    private let rules: BatchValidator
    private let header: RecordBatchHeader
    private let bounds: ClosedRange<Int64>
    private var rejections: [RecordRejection] = []
    private var summary = BatchValidator.Summary()

    // The state within a record that is read byte by byte.
    private var field = Field.length
    private var fields = Fields()
    private var varint: (bits: UInt64, count: Int) = (0, 0)
    /// The bytes of a key or value that are still to be skipped, and the record's bytes after them.
    private var bytesToSkip = 0
    private var remainingBytes = 0
    private var remainingHeaders = 0

    /// - Parameter bounds: the timestamps that the topic accepts.
    init(_ header: RecordBatchHeader, rules: BatchValidator, bounds: ClosedRange<Int64>) {
        self.header = header
        self.rules = rules
        self.bounds = bounds
    }

    private var isBetweenRecords: Bool { field == .length && varint.count == 0 && bytesToSkip == 0 }

    /// Scans the next decompressed bytes. Returns `false` once there is a `failure`.
    @discardableResult mutating func consume(_ bytes: RawSpan) -> Bool {
        guard failure == nil else { return false }
        do throws(BatchError) {
            try scan(bytes)
            return true
        } catch {
            failure = error
            return false
        }
    }

    /// Returns the result after the last part.
    func finish() throws(BatchRejection) -> BatchValidator.Summary {
        if let failure { throw .unreadable(failure) }
        guard isBetweenRecords else {
            throw .unreadable(.invalid("the batch's last record is truncated"))
        }
        guard summary.recordCount == Int(header.recordCount) else {
            throw .unreadable(
                .invalid(
                    "the batch has \(summary.recordCount) records, but its header declares "
                        + "\(header.recordCount)"))
        }
        guard rejections.isEmpty else { throw .invalidRecords(rejections) }
        return summary
    }

    private mutating func scan(_ bytes: RawSpan) throws(BatchError) {
        summary.uncompressedBytes += bytes.byteCount
        guard summary.uncompressedBytes <= rules.decompressedLimit else { throw tooLarge }
        var position = 0
        while position < bytes.byteCount {
            if isBetweenRecords {
                guard summary.recordCount < Int(header.recordCount) else {
                    throw .invalid("unexpected bytes follow the batch's last record")
                }
                if let (fields, end) = readWholeRecord(bytes, at: position) {
                    try apply(fields)
                    position = end
                    continue
                }
            }
            if bytesToSkip > 0 {
                let count = min(bytesToSkip, bytes.byteCount - position)
                position += count
                bytesToSkip -= count
            } else {
                try read(bytes.load(UInt8.self, at: position))
                position += 1
            }
        }
    }

    private var tooLarge: BatchError { .compression(.tooLarge(limit: rules.decompressedLimit)) }

    /// Applies the topic's rules to a well-formed record.
    @inline(__always) private mutating func apply(_ record: Fields) throws(BatchError) {
        let index = summary.recordCount
        guard record.offsetDelta == index || !rules.isFromClient else {
            throw .invalid(
                "record \(index) has the non-consecutive offset delta \(record.offsetDelta)")
        }
        let timestamp = header.baseTimestamp &+ record.timestampDelta
        if rules.requiresKeys, !record.hasKey {
            reject(.missingKey)
        } else if !bounds.contains(timestamp), rules.timestampType == .createTime,
            timestamp != RecordBatchHeader.noTimestamp
        {
            reject(.timestampOutOfRange(timestamp, bounds))
        }
        if timestamp > summary.maxTimestamp {
            summary.maxTimestamp = timestamp
            summary.offsetDeltaOfMaxTimestamp = Int32(truncatingIfNeeded: record.offsetDelta)
        }
        summary.recordCount += 1
    }

    private mutating func reject(_ reason: RecordRejection.Reason) {
        guard rejections.count < BatchValidator.rejectionsListed else { return }
        rejections.append(RecordRejection(index: summary.recordCount, reason: reason))
    }

    // MARK: Whole records

    /// The fast path. Returns `nil` for a record that is incomplete, malformed or unusually large.
    @inline(__always)
    private mutating func readWholeRecord(_ bytes: RawSpan, at start: Int) -> (Fields, end: Int)? {
        var position = start
        guard let length = Self.varint(bytes, &position, bytes.byteCount),
            length <= bytes.byteCount &- position
        else { return nil }
        let end = position &+ length
        // Skip the attributes.
        position &+= 1
        guard let time = Self.varint(bytes, &position, end, maxBytes: 9),
            let offset = Self.varint(bytes, &position, end),
            let key = Self.skipField(bytes, &position, end),
            Self.skipField(bytes, &position, end) != nil,
            let headers = Self.varint(bytes, &position, end), headers >= 0,
            headers <= rules.headerLimit - summary.headerCount
        else { return nil }
        for _ in 0..<headers {
            guard let name = Self.skipField(bytes, &position, end), name >= 0,
                Self.skipField(bytes, &position, end) != nil
            else { return nil }
        }
        guard position == end else { return nil }
        summary.headerCount += headers
        return (Fields(timestampDelta: Int64(time), offsetDelta: offset, hasKey: key >= 0), end)
    }

    /// Skips a length-prefixed field, possibly past `end`. Returns its length.
    @inline(__always)
    private static func skipField(_ bytes: RawSpan, _ position: inout Int, _ end: Int) -> Int? {
        guard let length = varint(bytes, &position, end) else { return nil }
        position &+= max(0, length)
        return length
    }

    /// Reads a zigzag varint before `end`, which must not exceed the size of `bytes`.
    @inline(__always)
    private static func varint(
        _ bytes: RawSpan, _ position: inout Int, _ end: Int, maxBytes: Int = 4
    ) -> Int? {
        var value = 0
        var shift = 0
        while position < end, shift < 7 &* maxBytes {
            // The loop condition has checked the bounds, and positions only increase.
            let byte = unsafe bytes.unsafeLoad(fromUncheckedByteOffset: position, as: UInt8.self)
            position &+= 1
            value |= Int(byte & 0x7F) &<< shift
            if byte < 0x80 { return (value &>> 1) ^ (0 &- (value & 1)) }
            shift &+= 7
        }
        return nil
    }

    // MARK: Single bytes

    @inline(never) private mutating func read(_ byte: UInt8) throws(BatchError) {
        if field != .length {
            guard remainingBytes > 0 else { throw malformed("it ends before its \(field)") }
            remainingBytes -= 1
        }
        guard field != .attributes else { return try advance(0) }
        let overflows =
            field == .timestampDelta
            ? varint.count == 9 && byte > 1 : varint.count == 4 && byte > 15
        guard !overflows else { throw malformed("its \(field) is not a valid varint") }
        let bits = varint.bits | UInt64(byte & 0x7F) << UInt64(7 * varint.count)
        varint = byte < 0x80 ? (0, 0) : (bits, varint.count + 1)
        if byte < 0x80 { try advance(Int(bits >> 1) ^ -Int(bits & 1)) }
    }

    /// Applies the value of the current field.
    private mutating func advance(_ value: Int) throws(BatchError) {
        if value < 0, field == .length || field == .headerCount || field == .headerKeyLength {
            throw malformed("its \(field) \(value) is negative")
        }
        switch field {
        case .length:
            remainingBytes = value
            field = .attributes
        case .attributes: field = .timestampDelta
        case .timestampDelta:
            fields.timestampDelta = Int64(value)
            field = .offsetDelta
        case .offsetDelta:
            fields.offsetDelta = value
            field = .keyLength
        case .keyLength:
            fields.hasKey = value >= 0
            try skip(value, before: .valueLength)
        case .valueLength: try skip(value, before: .headerCount)
        case .headerCount:
            summary.headerCount += value
            guard summary.headerCount <= rules.headerLimit else { throw tooLarge }
            remainingHeaders = value
            field = .headerKeyLength
        case .headerKeyLength: try skip(value, before: .headerValueLength)
        case .headerValueLength:
            remainingHeaders -= 1
            try skip(value, before: .headerKeyLength)
        }
        guard field == .headerKeyLength, remainingHeaders == 0 else { return }
        guard remainingBytes == 0 else {
            throw malformed("\(remainingBytes) unexpected bytes follow its headers")
        }
        field = .length
        try apply(fields)
    }

    private mutating func skip(_ length: Int, before next: Field) throws(BatchError) {
        guard length <= remainingBytes else {
            throw malformed("its \(field) is \(length), but only \(remainingBytes) bytes remain")
        }
        bytesToSkip = max(0, length)
        remainingBytes -= bytesToSkip
        field = next
    }

    private func malformed(_ reason: String) -> BatchError {
        .invalid("record \(summary.recordCount) of the batch is malformed: \(reason)")
    }
}
