import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Validates a batch before it is appended.
enum BatchCheck {
    static func header(
        _ bytes: RawSpan, at position: Int
    ) throws(AppendError) -> RecordBatchHeader {
        do throws(BatchError) {
            let header = try RecordBatchHeader(bytes, at: position)
            guard header.sizeInBytes <= bytes.byteCount - position else {
                throw .truncated(
                    needed: header.sizeInBytes, remaining: bytes.byteCount - position)
            }
            return header
        } catch {
            throw .kafka(.corruptMessage, "\(error)")
        }
    }

    /// Performs the leader's validation: the CRC, and all header fields except the timestamps.
    static func check(
        _ header: RecordBatchHeader, _ bytes: RawSpan, at position: Int,
        _ origin: AppendOrigin, _ config: AppendConfig
    ) throws(AppendError) {
        guard header.magic == 2 else {
            throw .kafka(
                .invalidRecord,
                "message format v\(header.magic) is not supported; the producer must use format v2")
        }
        // Apply `max.message.bytes` only to clients: a coordinator must write the records of each
        // operation as one batch.
        guard origin != .client || header.sizeInBytes <= config.maxMessageBytes else {
            throw .kafka(
                .messageTooLarge,
                "the record batch of \(header.sizeInBytes) bytes is larger than max.message.bytes "
                    + "(\(config.maxMessageBytes))")
        }
        do throws(BatchError) {
            try RecordBatchHeader.verifyCRC(bytes, at: position, header: header)
        } catch {
            throw .kafka(.corruptMessage, "\(error)")
        }
        guard header.lastOffsetDelta >= 0, header.recordCount > 0,
            header.recordCount - 1 == header.lastOffsetDelta
        else {
            throw .kafka(
                .invalidRecord,
                "the record count \(header.recordCount) does not match the batch's last offset "
                    + "delta \(header.lastOffsetDelta)")
        }
        if origin == .client { try checkClient(header, config) }
    }

    private static func checkClient(
        _ header: RecordBatchHeader, _ config: AppendConfig
    ) throws(AppendError) {
        guard header.baseOffset == .zero else {
            throw .kafka(
                .invalidRecord,
                "the base offset of a produced batch must be 0, got \(header.baseOffset)")
        }
        guard !header.isControl else {
            throw .kafka(.invalidRecord, "clients may not write control batches")
        }
        guard !header.hasProducerID || header.baseSequence >= 0 else {
            throw .kafka(
                .invalidRecord,
                "producer \(header.producerID) sent a batch with the invalid sequence number "
                    + "\(header.baseSequence)")
        }
        guard config.timestampType == .createTime || header.timestampType == .createTime else {
            throw .kafka(
                .invalidTimestamp, "a producer may not set the timestamp type to LogAppendTime")
        }
    }

    /// Validates the next batch from the leader and returns its header, or `nil` if no complete
    /// batch remains.
    static func replicated(
        _ bytes: RawSpan, at position: Int
    ) throws(AppendError) -> RecordBatchHeader? {
        let remaining = bytes.byteCount - position
        // A message in a legacy format can be shorter than the header of a batch.
        guard
            remaining >= RecordBatchHeader.byteCount
                || remaining > 0 && (try? RecordBatchHeader(bytes, at: position)) != nil
        else { return nil }
        do throws(BatchError) {
            let header = try RecordBatchHeader(bytes, at: position)
            guard header.sizeInBytes <= remaining else { return nil }
            try RecordBatchHeader.verifyCRC(bytes, at: position, header: header)
            return header
        } catch {
            throw .kafka(.corruptMessage, "\(error)")
        }
    }
}
