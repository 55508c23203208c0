/// Splits a byte stream into protected TLS 1.3 records. Only a record that spans two calls is
/// copied, so it never holds more than one record.
package struct RecordSplitter {
    private var partial: [UInt8] = []

    package init() {}

    /// Receives a record with its header, and whether more bytes followed it. Returns whether to
    /// continue.
    package typealias RecordConsumer = (RawSpan, _ isFollowed: Bool) -> Bool

    /// Calls `body` with every record that `bytes` contains or completes.
    ///
    /// - Throws: `RecordFault` as soon as an invalid header is complete.
    package mutating func add(_ bytes: RawSpan, _ body: RecordConsumer) throws(RecordFault) {
        let end = bytes.byteCount
        var position = 0
        while position < end {
            if partial.isEmpty, end - position >= RecordFormat.headerBytes {
                let size = try Self.size(of: bytes.extracting(position..<end))
                if size <= end - position {
                    let record = bytes.extracting(position..<position + size)
                    position += size
                    guard body(record, position < end) else { return }
                    continue
                }
            }
            let count = min(end - position, try missingBytes())
            partial.reserveCapacity(RecordFormat.maxRecordBytes)
            // The pointer is used only for the copy.
            unsafe bytes.extracting(position..<position + count).withUnsafeBytes {
                unsafe partial.append(contentsOf: $0)
            }
            position += count
            guard try missingBytes() == 0 else { continue }
            let shouldContinue = Self.pass(partial, isFollowed: position < end, to: body)
            partial.removeAll(keepingCapacity: true)
            guard shouldContinue else { return }
        }
    }

    private static func pass(_ record: [UInt8], isFollowed: Bool, to body: RecordConsumer) -> Bool {
        // Bytes have no padding.
        body(unsafe record.span.bytes, isFollowed)
    }

    /// Returns the number of bytes needed to complete the header or, after that, the record.
    private func missingBytes() throws(RecordFault) -> Int {
        let record = partial
        guard record.count >= RecordFormat.headerBytes else {
            return RecordFormat.headerBytes - record.count
        }
        // Bytes have no padding.
        return try Self.size(of: unsafe record.span.bytes) - record.count
    }

    /// Validates the header at the start of `bytes`, and returns the size of the whole record.
    private static func size(of bytes: RawSpan) throws(RecordFault) -> Int {
        let type = bytes.byte(at: 0)
        guard type == ContentType.applicationData.rawValue else {
            throw .invalid("an unprotected record of type \(type)", alert: .unexpectedMessage)
        }
        let (major, minor) = (bytes.byte(at: 1), bytes.byte(at: 2))
        guard major == RecordFormat.versionByte, minor == RecordFormat.versionByte else {
            throw .invalid("a record of version \(major).\(minor)", alert: .protocolVersion)
        }
        let length = Int(bytes.byte(at: 3)) << 8 | Int(bytes.byte(at: 4))
        let size = RecordFormat.headerBytes + length
        guard size <= RecordFormat.maxRecordBytes else {
            throw .invalid(
                "a record of \(size) bytes; the limit is \(RecordFormat.maxRecordBytes)",
                alert: .recordOverflow)
        }
        guard size >= RecordFormat.overheadBytes else {
            throw .invalid("a record of only \(size) bytes", alert: .badRecordMAC)
        }
        return size
    }
}

/// Finds the ends of the records of a handshake, without buffering or validating them.
package struct RecordBoundaries {
    private var headerCount = 0
    /// The last two header bytes and, once the header is complete, the bytes that it still lacks.
    private var length: UInt16 = 0

    package init() {}

    /// Whether the bytes so far consist of whole records.
    package var isAtBoundary: Bool { headerCount == 0 }

    /// Consumes `bytes` up to the end of the current record, and returns their count.
    package mutating func advance(over bytes: RawSpan) -> Int {
        var position = 0
        while headerCount < RecordFormat.headerBytes {
            guard position < bytes.byteCount else { return position }
            length = length << 8 | UInt16(bytes.byte(at: position))
            headerCount += 1
            position += 1
        }
        let count = min(Int(length), bytes.byteCount - position)
        length -= UInt16(count)
        if length == 0 { headerCount = 0 }
        return position + count
    }
}
