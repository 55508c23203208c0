/// The compression of a batch's records: the low three bits of its attributes.
public enum CompressionType: Int8, CaseIterable, Sendable {
    case none = 0
    case gzip = 1
    case snappy = 2
    case lz4 = 3
    case zstd = 4

    /// The codec's name in Kafka, as in `compression.type`.
    public var name: String {
        switch self {
        case .none: "none"
        case .gzip: "gzip"
        case .snappy: "snappy"
        case .lz4: "lz4"
        case .zstd: "zstd"
        }
    }

    /// Creates the type with a name. The topic config value `uncompressed` means `none`. Returns
    /// `nil` for any other name, including `producer`.
    public init?(name: String) {
        switch name {
        case "none", "uncompressed": self = .none
        case "gzip": self = .gzip
        case "snappy": self = .snappy
        case "lz4": self = .lz4
        case "zstd": self = .zstd
        default: return nil
        }
    }

    /// The valid values of `compression.TYPE.level` (KIP-390), except gzip's -1. It is `nil` for
    /// codecs without levels.
    public var levels: ClosedRange<Int>? {
        switch self {
        case .none, .snappy: nil
        case .gzip: 1...9
        case .lz4: 1...17
        case .zstd: -131_072...22
        }
    }

    /// The default level, or `nil` for codecs without levels.
    ///
    /// Gzip's -1 selects zlib's default (6). As in Kafka, lz4's 9 selects the fast compressor, and
    /// all other lz4 levels select the high-compression one.
    public var defaultLevel: Int? {
        switch self {
        case .none, .snappy: nil
        case .gzip: -1
        case .lz4: 9
        case .zstd: 3
        }
    }

    /// Returns whether `level` is valid for this codec.
    public func accepts(level: Int) -> Bool {
        level == defaultLevel || levels?.contains(level) == true
    }
}
