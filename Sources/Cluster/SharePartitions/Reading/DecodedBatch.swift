public import KafkaRecords
import KafkaWire

/// The properties of a record that decide when it may be delivered.
public struct InspectedRecord: Equatable, Sendable {
    /// The record's offset.
    public var offset: Int64
    /// The hash of the key; `nil` if the record has none or the group does not order by key.
    public var keyHash: UInt64?
    /// The earliest delivery in ms since 1970; 0 for no delay.
    public var deliverAtMs: Int64

    /// Describes a record.
    public init(offset: Int64, keyHash: UInt64? = nil, deliverAtMs: Int64 = 0) {
        self.offset = offset
        self.keyHash = keyHash
        self.deliverAtMs = deliverAtMs
    }
}

/// A verified batch with its decompressed records, for inspection and for sending parts of it.
public final class DecodedBatch {
    /// The header that sets a record's earliest delivery, in decimal ms since 1970.
    public static let deliveryTimeHeader = "martlet.deliver.at"

    /// The batch's header; that of an equivalent format-2 batch for older formats.
    public let header: RecordBatchHeader
    /// The uncompressed records are `storage[payload]`. Uncompressed batches share the bytes that
    /// were read together, so that they are not copied.
    private let storage: [UInt8]
    private let payload: Range<Int>
    private let records: [RecordFields]

    /// Decodes the batch at `position` of `bytes`.
    ///
    /// - Parameter limit: the maximum decompressed size in bytes.
    /// - Throws: `BatchError` if the batch is corrupt or too large.
    public init(_ bytes: [UInt8], at position: Int, limit: Int) throws(BatchError) {
        var header = try RecordBatchHeader(unsafe bytes.span.bytes, at: position)
        try RecordBatchHeader.verifyCRC(unsafe bytes.span.bytes, at: position, header: header)
        var storage = bytes
        var payload = position..<position + header.sizeInBytes
        if header.magic < 2 {
            storage = try Self.upconverted(bytes, at: position, limit: limit)
            header = try RecordBatchHeader(unsafe storage.span.bytes)
            payload = RecordBatchHeader.byteCount..<storage.count
        } else if header.compression == .none {
            payload = position + RecordBatchHeader.byteCount..<payload.upperBound
        } else {
            storage = try BatchReader.withPayload(
                unsafe bytes.span.bytes, at: position, header: header, limit: limit
            ) { span in unsafe span.withUnsafeBytes { unsafe [UInt8]($0) } }
            payload = storage.indices
        }
        records = try Self.fields(storage, payload, header)
        self.header = header
        self.storage = storage
        self.payload = payload
    }

    private static func fields(
        _ storage: [UInt8], _ payload: Range<Int>, _ header: RecordBatchHeader
    ) throws(BatchError) -> [RecordFields] {
        // Bytes have no padding, here and wherever else this type views an array as raw bytes.
        let all = unsafe storage.span.bytes
        var cursor = try RecordCursor(all.extracting(payload), header: header)
        var records: [RecordFields] = []
        records.reserveCapacity(cursor.remainingCount)
        var previous: Int32 = -1
        while let fields = try cursor.next() {
            guard fields.offsetDelta > previous, fields.offsetDelta <= header.lastOffsetDelta else {
                throw .invalid("the offsets in the batch at \(header.baseOffset) are out of order")
            }
            previous = fields.offsetDelta
            records.append(fields)
        }
        return records
    }

    private static func upconverted(
        _ bytes: [UInt8], at position: Int, limit: Int
    ) throws(BatchError) -> [UInt8] {
        let records = try BatchReader.records(unsafe bytes.span.bytes, at: position, limit: limit)
        let base = records.first?.offset ?? .zero
        var builder = RecordBatchBuilder(.init(baseOffset: base))
        for record in records {
            guard base >= .zero, record.offset >= builder.nextOffset,
                record.offset - base < Int32.max, record.offset.rawValue < .max
            else { throw .invalid("the offsets in the message set at \(base) are out of order") }
            builder.append(record)
        }
        do throws(CompressionError) { return try builder.finish() } catch {
            throw .compression(error)
        }
    }

    /// The approximate memory use in bytes.
    public var memoryBytes: Int {
        200 + payload.count + records.count * MemoryLayout<RecordFields>.stride
    }

    /// Returns the keys and delivery times that `settings` require.
    ///
    /// - Parameters:
    ///   - seed: the seed of the key hash, which producers must not be able to predict.
    ///   - invalidHeaders: incremented for each delivery time that is not a number.
    public func inspect(
        _ settings: ShareSettings, seed: UInt64, invalidHeaders: inout Int
    ) -> [InspectedRecord] {
        let storage = storage
        let header = header
        let all = unsafe storage.span.bytes
        let bytes = all.extracting(payload)
        var inspected: [InspectedRecord] = []
        inspected.reserveCapacity(records.count)
        for fields in records {
            var record = InspectedRecord(offset: fields.offset(in: header).rawValue)
            if settings.ordersByKey, let key = fields.key {
                record.keyHash = Self.hash(bytes.extracting(key), seed: seed)
            }
            if settings.maxHeaderDelayMs > 0, let stated = Self.deliveryTime(fields, in: bytes) {
                let time = Int64(String(decoding: stated.value ?? [], as: UTF8.self))
                let latest = fields.timestamp(in: header).saturatingSum(settings.maxHeaderDelayMs)
                if let time { record.deliverAtMs = min(time, latest) } else { invalidHeaders += 1 }
            }
            inspected.append(record)
        }
        return inspected
    }

    private static func deliveryTime(_ fields: RecordFields, in bytes: RawSpan) -> RecordHeader? {
        guard fields.headers.count > deliveryTimeHeader.utf8.count else { return nil }
        // The cursor has validated the headers, so decoding them cannot fail.
        let headers = try? RecordCursor.headers(
            bytes.extracting(fields.headers), count: fields.headerCount)
        return headers?.last { $0.key == deliveryTimeHeader }
    }

    private static func hash(_ key: RawSpan, seed: UInt64) -> UInt64 {
        func mix(_ value: UInt64) -> UInt64 {
            var mixer = SplitMix64(seed: value)
            return mixer.next()
        }
        var hash = mix(seed &+ UInt64(key.byteCount))
        var position = 0
        // The loads check their range, and every bit pattern is a valid integer.
        while position + 8 <= key.byteCount {
            let word = unsafe key.unsafeLoadUnaligned(fromByteOffset: position, as: UInt64.self)
            hash = mix(hash ^ word)
            position += 8
        }
        var rest: UInt64 = 0
        for index in position..<key.byteCount {
            let byte = unsafe key.unsafeLoadUnaligned(fromByteOffset: index, as: UInt8.self)
            rest = rest << 8 | UInt64(byte)
        }
        return mix(hash ^ rest)
    }

    /// Returns an uncompressed batch with only the records at `offsets`, which must ascend. It
    /// covers the same offsets as the original, like a batch after compaction.
    public func rebuilt(with offsets: [Range<Int64>]) throws(CompressionError) -> [UInt8] {
        let storage = storage
        let header = header
        let all = unsafe storage.span.bytes
        let bytes = all.extracting(payload)
        // The base offset and the base timestamp are kept, so records are copied verbatim.
        var parts: [Range<Int>] = []
        parts.reserveCapacity(offsets.count)
        var count = 0
        var size = RecordBatchHeader.byteCount
        for range in offsets {
            let found = indices(of: range)
            guard !found.isEmpty else { continue }
            let start = records[found.lowerBound].range.lowerBound
            let end = records[found.upperBound - 1].range.upperBound
            parts.append(start..<end)
            count += found.count
            size += end - start
        }
        guard size <= Int32.max else { throw .tooLarge(limit: Int(Int32.max)) }
        var reduced = header
        reduced.attributes &= ~Int16(header.compression.rawValue)
        reduced.batchLength = Int32(size - RecordBatchHeader.logOverhead)
        reduced.recordCount = Int32(count)
        var writer = WireWriter(capacity: size)
        reduced.encode(to: &writer)
        for part in parts { writer.writeRaw(bytes.extracting(part)) }
        let crc = CRC32C.checksum(writer.bytes.extracting(Self.crcField.upperBound..<size))
        writer.patch(Int32(bitPattern: crc), at: Self.crcField.lowerBound)
        return writer.toArray()
    }

    /// The position of a batch's CRC, which covers all bytes after it.
    private static var crcField: Range<Int> { 17..<21 }

    /// Returns the key and value of the record at `offset`, or `nil` if there is no such record.
    public func keyAndValue(at offset: Int64) -> (key: [UInt8]?, value: [UInt8]?)? {
        guard !header.isControl, let index = indices(of: offset..<offset + 1).first else {
            return nil
        }
        func copy(_ range: Range<Int>) -> [UInt8] {
            let start = payload.lowerBound
            return Array(storage[start + range.lowerBound..<start + range.upperBound])
        }
        return (records[index].key.map(copy), records[index].value.map(copy))
    }

    private func indices(of offsets: Range<Int64>) -> Range<Int> {
        let base = header.baseOffset.rawValue
        guard records.count <= Int(header.lastOffsetDelta) else {
            // Each offset of the batch has a record.
            let own = offsets.clamped(to: base..<base + Int64(records.count))
            return Int(own.lowerBound - base)..<Int(own.upperBound - base)
        }
        let first = records.partitionPoint { base + Int64($0.offsetDelta) < offsets.lowerBound }
        return first..<records.partitionPoint { base + Int64($0.offsetDelta) < offsets.upperBound }
    }
}
