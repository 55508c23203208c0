/// A compression or decompression error.
public enum CompressionError: Error, Equatable, Sendable {
    /// The input is not valid for its codec. The string describes the problem.
    case corrupt(String)
    /// The output would be longer than `limit` bytes.
    case tooLarge(limit: Int)
    /// The codec does not support the level.
    case badLevel(Int)
    /// The library ran out of memory or rejected its parameters.
    case failed(String)
}

extension CompressionError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .corrupt(let reason): "corrupt compressed data: \(reason)"
        case .tooLarge(let limit): "the data decompresses to more than the limit of \(limit) bytes"
        case .badLevel(let level): "invalid compression level \(level)"
        case .failed(let reason): "compression failed: \(reason)"
        }
    }
}
