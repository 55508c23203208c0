import KafkaRecords
import KafkaWire

/// A `.snapshot` file: a log's producer state at the offset in the file's name.
///
/// Version 1 (int16), CRC-32C of all that follows (uint32), count (int32), and for each producer:
/// id (int64), epoch (int16), last sequence (int32), last offset (int64), offset delta (int32),
/// timestamp (int64), coordinator epoch (int32), first offset of the open transaction (int64, -1
/// for none).
///
/// A producer has one entry per cached batch, oldest first. Kafka writes only the last batch, and
/// keeps only the last entry when it reads several. After a restart, Kafka therefore treats a retry
/// of an earlier batch as a sequence gap, whereas Martlet recognizes the duplicate.
package enum ProducerSnapshot {
    static let version: Int16 = 1
    private static let entryBytes = 46
    /// The maximum snapshot size in bytes, enough for 5 million producers.
    static let sizeLimit = 256 << 20

    /// With more producers than this, only the last batch of each is written.
    private static let producersWithHistory = 500_000

    /// The size of the parts in which a snapshot is encoded, in bytes.
    private static let partBytes = 256 << 10
    /// The size of the version and the checksum, in bytes.
    private static let headerBytes = 6

    /// Returns the contents of the file for these states.
    package static func encode(_ states: [ProducerState]) -> [UInt8] {
        encode(states, count: states.count)
    }

    /// Returns the contents of the file for a sequence of `count` states, which is iterated twice.
    static func encode(_ states: some Sequence<ProducerState>, count: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: headerBytes)
        bytes.reserveCapacity(headerBytes + 4 + count * entryBytes)
        let header = encodeBody(states, count: count) { bytes += $0 }
        bytes.replaceSubrange(..<headerBytes, with: header)
        return bytes
    }

    /// Writes a snapshot in parts, without syncing. An incomplete file has no valid checksum.
    static func write(_ states: ProducerStates, to file: any StorageFile) throws(FileError) {
        var end = headerBytes
        let header = try encodeBody(states, count: states.count) { part throws(FileError) in
            // Bytes have no padding.
            try unsafe file.write(part.span.bytes, at: end)
            end += part.count
        }
        try file.truncate(to: end)
        // Bytes have no padding.
        try unsafe file.write(header.span.bytes, at: 0)
    }

    /// Passes the bytes after the header to `emit`, and returns the header.
    private static func encodeBody<Failure>(
        _ states: some Sequence<ProducerState>, count: Int,
        _ emit: ([UInt8]) throws(Failure) -> Void
    ) throws(Failure) -> [UInt8] {
        let hasHistory = count <= producersWithHistory && !PlantedBug.shortSnapshot.isPlanted
        let entries = hasHistory ? states.reduce(0) { $0 + max(1, $1.batchCount) } : count
        let capacity = min(4 + entries * entryBytes, 2 * partBytes)
        var checksum: UInt32 = 0
        var part = WireWriter(capacity: capacity)
        part.write(Int32(entries))
        for state in states {
            for index in 0..<(hasHistory ? max(0, state.batchCount - 1) : 0) {
                let batch = state.batch(at: index)
                write(batch, timestamp: batch.timestamp, of: state, &part)
            }
            write(state.lastBatch, timestamp: state.lastTimestamp, of: state, &part)
            guard part.count >= partBytes else { continue }
            checksum = CRC32C.update(checksum, part.bytes)
            try emit(part.toArray())
            part = WireWriter(capacity: capacity)
        }
        checksum = CRC32C.update(checksum, part.bytes)
        if part.count > 0 { try emit(part.toArray()) }
        var header = WireWriter(capacity: headerBytes)
        header.write(version)
        header.write(checksum)
        return header.toArray()
    }

    private static func write(
        _ batch: ProducerBatch?, timestamp: Int64, of state: ProducerState,
        _ body: inout WireWriter
    ) {
        body.write(state.producerID.rawValue)
        body.write(state.producerEpoch)
        body.write(batch?.lastSequence ?? -1)
        body.write(batch?.lastOffset.rawValue ?? -1)
        body.write(batch?.offsetDelta ?? 0)
        body.write(timestamp)
        body.write(state.coordinatorEpoch)
        body.write(state.currentTxnFirstOffset?.rawValue ?? -1)
    }

    /// Decodes a snapshot. Throws if its version, checksum or structure is invalid.
    package static func decode(_ bytes: [UInt8]) throws(WireError) -> [ProducerState] {
        var states: [ProducerState] = []
        try decode(bytes) { states.append($0) }
        return states
    }

    /// Passes each state of a snapshot to `accept`. If it throws, the states must be discarded.
    static func decode(_ bytes: [UInt8], _ accept: (ProducerState) -> Void) throws(WireError) {
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var reader = WireReader(span)
        let found = try reader.readInt16()
        guard found == version else { throw .unsupportedVersion(found) }
        let crc = try reader.readUInt32()
        guard CRC32C.checksum(span.extracting(reader.offset..<span.byteCount)) == crc else {
            throw .badValue("the producer snapshot's checksum does not match")
        }
        let count = Int(try reader.readInt32())
        guard count >= 0, count <= reader.remaining / entryBytes else { throw .badLength(count) }
        var last: ProducerState?
        for _ in 0..<count {
            let next = try decodeEntry(&reader)
            if let earlier = last, earlier.producerID == next.producerID {
                last = next.following(earlier)
            } else {
                if let last { accept(last) }
                last = next
            }
        }
        try reader.finish()
        if let last { accept(last) }
    }

    private static func decodeEntry(
        _ reader: inout WireReader
    ) throws(WireError) -> ProducerState {
        var state = ProducerState(producerID: ProducerID(try reader.readInt64()))
        let epoch = try reader.readInt16()
        var batch = ProducerBatch(
            lastSequence: try reader.readInt32(), lastOffset: Offset(try reader.readInt64()),
            offsetDelta: try reader.readInt32(), timestamp: -1)
        batch.timestamp = try reader.readInt64()
        state.coordinatorEpoch = try reader.readInt32()
        let first = try reader.readInt64()
        state.adopt(epoch: epoch)
        if batch.lastOffset >= .zero { state.add(batch, epoch: epoch) }
        state.lastTimestamp = batch.timestamp
        state.currentTxnFirstOffset = first >= 0 ? Offset(first) : nil
        return state
    }
}
