/// An error in parsing a record batch.
///
/// Clients receive `CORRUPT_MESSAGE` unless a case documents another code.
public enum BatchError: Error, Equatable, Sendable {
    /// The data is shorter than its declared length.
    case truncated(needed: Int, remaining: Int)
    /// The batch's length is smaller than its header.
    case badLength(Int32)
    /// The format version (`magic`) is not 0, 1 or 2.
    case unsupportedMagic(Int8)
    /// The stored checksum does not match the computed one.
    case badChecksum(stored: UInt32, computed: UInt32)
    /// The attributes specify an unknown compression codec.
    case unknownCompression(Int)
    /// Decompression failed or exceeded the size limit.
    case compression(CompressionError)
    /// A field or the structure of the records is invalid (`INVALID_RECORD`).
    case invalid(String)
}

extension BatchError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .truncated(let needed, let remaining):
            "the record batch is truncated: it needs \(needed) bytes, but only \(remaining) remain"
        case .badLength(let length):
            "the record batch's length \(length) is smaller than its header"
        case .unsupportedMagic(let magic):
            "the record batch has the unsupported magic value \(magic)"
        case .badChecksum(let stored, let computed):
            "the record batch is corrupt: its stored CRC is \(stored), but the computed CRC is "
                + "\(computed)"
        case .unknownCompression(let id): "the record batch has the unknown compression type \(id)"
        case .compression(let error): "\(error)"
        case .invalid(let reason): reason
        }
    }
}
