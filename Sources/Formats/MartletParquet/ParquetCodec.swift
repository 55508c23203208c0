import KafkaRecords

/// Compression of the pages of a Parquet file (`parquet.codec`).
package enum ParquetCodec: String, CaseIterable, Sendable {
    case none, snappy, gzip, zstd

    /// The codec's number in the file format.
    var number: Int {
        switch self {
        case .none: 0
        case .snappy: 1
        case .gzip: 2
        case .zstd: 6
        }
    }

    /// The file name extension, as in Confluent's connector.
    package var fileExtension: String {
        switch self {
        case .none: ".parquet"
        case .snappy: ".snappy.parquet"
        case .gzip: ".gz.parquet"
        case .zstd: ".zstd.parquet"
        }
    }

    func compress(_ page: [UInt8]) throws(CompressionError) -> [UInt8] {
        // Bytes have no padding, so all of the raw span is initialized.
        let bytes = unsafe page.span.bytes
        return switch self {
        case .none: page
        case .snappy: try Compression.snappyBlock(bytes)
        case .gzip: try Compression.compress(bytes, as: .gzip)
        // Level 1 is also Arrow's default. Higher levels gain little on encoded columns.
        case .zstd: try Compression.compress(bytes, as: .zstd, level: 1)
        }
    }
}
