import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Recompresses a producer's batches when the topic's `compression.type` requires another codec.
struct BatchRewriting {
    let records: RecordCheck
    let compression: CompressionType
    private var config: AppendConfig { records.config }

    init(_ records: RecordCheck, as compression: CompressionType) {
        self.records = records
        self.compression = compression
    }

    /// Validates every record and returns the recompressed batches, or `nil` if all batches already
    /// use the required codec.
    func rewritten(_ batches: RawSpan) throws(AppendError) -> [UInt8]? {
        guard try needsRewriting(batches) else { return nil }
        var output: [UInt8] = []
        var position = 0
        repeat {
            let header = try BatchCheck.header(batches, at: position)
            try BatchCheck.check(header, batches, at: position, .client, config)
            _ = try records.validate(header, batches, at: position)
            output += try recompress(header, batches, at: position)
            position += header.sizeInBytes
        } while position < batches.byteCount
        return output
    }

    private func needsRewriting(_ batches: RawSpan) throws(AppendError) -> Bool {
        var position = 0
        repeat {
            let header = try BatchCheck.header(batches, at: position)
            if header.compression != compression { return true }
            position += header.sizeInBytes
        } while position < batches.byteCount
        return false
    }

    private func recompress(
        _ header: RecordBatchHeader, _ batches: RawSpan, at position: Int
    ) throws(AppendError) -> [UInt8] {
        var options = RecordBatchBuilder.Options(like: header)
        options.compression = compression
        options.compressionLevel = config.compressionLevel
        do throws(BatchError) {
            return try BatchReader.withPayload(
                batches, at: position, header: header, limit: config.maxDecompressedBatchBytes
            ) { payload throws(BatchError) in
                var builder = RecordBatchBuilder(options)
                var cursor = try RecordCursor(payload, header: header)
                while let fields = try cursor.next() {
                    builder.append(
                        fields, of: payload, offset: fields.offset(in: header),
                        timestamp: fields.timestamp(in: header))
                }
                do throws(CompressionError) {
                    return try builder.finish(lastOffset: header.lastOffset)
                } catch {
                    throw .compression(error)
                }
            }
        } catch {
            throw AppendError(.unreadable(error))
        }
    }
}
