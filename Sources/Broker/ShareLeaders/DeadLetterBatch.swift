import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog
import SharePartitions
import TieredStorage

/// Builds the batch for a group's dead-letter topic. It reads the source records, so it runs on an
/// I/O thread.
package struct DeadLetterBatch: Sendable {
    let group: String
    let source: PartitionCell
    /// `errors.deadletterqueue.copy.record.enable`
    let copies: Bool
    /// Whether the dead-letter topic is compacted, so that it rejects records without a key.
    let needsKeys: Bool
    /// The dead-letter topic's `max.message.bytes`.
    let maxBytes: Int
    /// The timestamp of the dead letters, in ms since 1970.
    let timestamp: Int64
    /// The records of the first letter, if they are only in the remote store.
    package var download: DownloadedRecords?

    package init(
        group: String, source: PartitionCell, copies: Bool, needsKeys: Bool, maxBytes: Int,
        timestamp: Int64
    ) {
        self.group = group
        self.source = source
        self.copies = copies
        self.needsKeys = needsKeys
        self.maxBytes = maxBytes
        self.timestamp = timestamp
    }

    /// Returns a batch with the first of `letters` and as many further ones as fit.
    ///
    /// A key and value that cannot be decoded or are too large are omitted, with the reason in a
    /// header. The other headers still identify the record in its source partition.
    package func build(_ letters: [DeadLetter]) throws(LogError) -> [UInt8] {
        var records: [Record] = []
        var size = RecordBatchHeader.byteCount
        var decoded: DecodedBatch?
        for letter in letters {
            let record: Record
            do throws(LogError) { record = try self.record(for: letter, &decoded) } catch {
                // A letter whose record is not downloaded belongs to the next batch.
                guard case .offsetOutOfRange = error, !records.isEmpty else { throw error }
                break
            }
            // Each length and delta takes at most five bytes.
            size += 32 + (record.key?.count ?? 0) + (record.value?.count ?? 0)
            for header in record.headers {
                size += 10 + header.key.utf8.count + (header.value?.count ?? 0)
            }
            guard records.isEmpty || size <= maxBytes else { break }
            records.append(record)
        }
        for compression in [CompressionType.none, .gzip] {
            let batch = try encode(records, compression)
            if batch.count <= maxBytes || !copies { return batch }
        }
        let reason = "The record exceeds max.message.bytes of the dead-letter topic."
        return try encode([record(for: letters[0], omitting: reason)], .none)
    }

    private func encode(_ records: [Record], _ compression: CompressionType) throws(LogError)
        -> [UInt8]
    {
        var builder = RecordBatchBuilder(.init(compression: compression))
        for record in records {
            builder.append(
                timestamp: timestamp, key: record.key, value: record.value, headers: record.headers)
        }
        do throws(CompressionError) { return try builder.finish() } catch {
            throw .corrupt("cannot encode the dead letters: \(error)")
        }
    }

    private func record(for letter: DeadLetter, omitting reason: String? = nil) -> Record {
        var headers = letter.headers(group: group, source: source.topicPartition)
        if let reason {
            headers.append(RecordHeader(key: DeadLetter.omissionHeader, value: Array(reason.utf8)))
        }
        let origin = source.topicPartition
        let key: [UInt8]? =
            needsKeys ? Array("\(origin.topic):\(origin.partition):\(letter.offset)".utf8) : nil
        return Record(key: key, value: nil, headers: headers)
    }

    /// - Parameter decoded: the batch that was read last, which the next letter is often in.
    private func record(for letter: DeadLetter, _ decoded: inout DecodedBatch?) throws(LogError)
        -> Record
    {
        guard copies else { return record(for: letter) }
        if decoded.map({ $0.header.lastOffset.rawValue < letter.offset }) ?? true,
            let (bytes, limit) = try storedBatch(at: Offset(letter.offset))
        {
            do throws(BatchError) {
                decoded = try DecodedBatch(bytes, at: 0, limit: limit)
            } catch {
                return record(for: letter, omitting: "The record cannot be decoded: \(error).")
            }
        }
        guard let content = decoded?.keyAndValue(at: letter.offset) else {
            return record(for: letter, omitting: "The record is no longer in its partition.")
        }
        var record = record(for: letter)
        record.key = content.key ?? record.key
        record.value = content.value
        return record
    }

    /// Returns the batch at or after `offset` with the limit for decompressing it.
    private func storedBatch(at offset: Offset) throws(LogError) -> ([UInt8], Int)? {
        var isRemote = false
        let (slice, limit) = try source.lookUp { replica throws(LogError) -> (FileSlice?, Int) in
            let log = replica.log
            let end = replica.highWatermark
            guard offset >= log.logStartOffset else { return (nil, 0) }
            let limit = log.config.maxDecompressedBatchBytes
            isRemote = offset < log.localStartOffset
            if isRemote, let download, download.serves(offset, of: log, listingAborted: false) {
                return (nil, limit)
            }
            return (
                try log.read(from: offset, maxBytes: 0, upTo: end, atLeastOneBatch: true).slice,
                limit
            )
        }
        do throws(FileError) {
            guard isRemote else {
                guard let slice else { return nil }
                return (try slice.bytes(), limit)
            }
            let read = try download?.records.block?.read(
                from: offset, maxBytes: 0, upTo: Offset(.max), atLeastOneBatch: true,
                cachedOnly: false)
            guard let cached = read?.slice else { return nil }
            return (try cached.bytes(), limit)
        } catch {
            throw .io(error)
        }
    }
}
