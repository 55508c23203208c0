import KafkaRecords

/// Estimates the work of validating and recompressing a batch, in units of roughly a nanosecond.
struct ValidationCost {
    private static let perRecord = 16
    private static let perHeader = 8
    /// The number of bytes whose cost equals that of setting up a codec.
    private static let setupBytes = 512

    private let compression: CompressionType
    /// The cost of each stored and each decompressed byte; 0 if keys and values are only skipped.
    private let perByte: Int
    /// The cost that the header determines.
    private let known: Int

    /// - Parameter target: the codec with which the batch is rewritten at `level`, if any.
    init(_ header: RecordBatchHeader, target: CompressionType?, level: Int?) {
        compression = header.compression
        let decoding = compression == .none ? 0 : compression == .gzip ? 4 : 1
        if let target {
            let isTuned = level != nil && level != target.defaultLevel
            perByte = 2 * decoding + (isTuned ? 512 : target == .gzip ? 48 : 6)
        } else {
            perByte = decoding
        }
        known =
            Int(header.recordCount) * Self.perRecord + header.sizeInBytes * decoding
            + Self.setupBytes * perByte
    }

    /// Lowers the validator's limits so that neither bytes nor headers cost more than `budget`.
    /// Returns `false` if the batch with this payload is not expected to fit.
    func restrict(_ validator: inout BatchValidator, to budget: Int, _ payload: RawSpan) -> Bool {
        let rest = budget - known
        guard rest >= 0 else { return false }
        validator.headerLimit = rest / Self.perHeader
        guard perByte > 0 else { return true }
        validator.decompressedLimit = min(validator.decompressedLimit, rest / perByte)
        return Compression.estimatedSize(of: payload, as: compression) <= rest / perByte
    }

    /// Returns the cost of a batch that was validated.
    func total(_ summary: BatchValidator.Summary) -> Int {
        known + summary.uncompressedBytes * perByte + summary.headerCount * Self.perHeader
    }
}
