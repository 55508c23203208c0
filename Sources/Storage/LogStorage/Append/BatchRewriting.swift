import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Recompresses a producer's batch.
enum BatchRewriting {
    /// Returns a valid batch in another codec.
    static func recompress(
        _ batch: RawSpan, _ header: RecordBatchHeader, as compression: CompressionType,
        _ config: AppendConfig
    ) throws(AppendError) -> [UInt8] {
        var options = RecordBatchBuilder.Options(like: header)
        options.compression = compression
        options.compressionLevel = config.compressionLevel
        do throws(BatchError) {
            return try BatchReader.withPayload(
                batch, header: header, limit: config.maxDecompressedBatchBytes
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
