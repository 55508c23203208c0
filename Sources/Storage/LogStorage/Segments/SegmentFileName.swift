public import KafkaWire

/// The kinds of segment file, by file name suffix.
public enum SegmentFileKind: String, CaseIterable, Sendable {
    case log = ".log"
    case offsetIndex = ".index"
    case timeIndex = ".timeindex"
    case transactionIndex = ".txnindex"
    case producerSnapshot = ".snapshot"
}

/// The name of a file of a segment: the base offset in twenty digits, the kind, and a state.
public struct SegmentFileName: Equatable, Sendable {
    /// The lifecycle state of a segment file.
    public enum State: String, CaseIterable, Sendable {
        /// In use.
        case live = ""
        /// Obsolete; removed once no reader can still need it.
        case deleted = ".deleted"
        /// Being written by the cleaner.
        case cleaned = ".cleaned"
        /// Written by the cleaner, and about to replace the live ones.
        case swap = ".swap"
    }
    public var baseOffset: Offset
    public var kind: SegmentFileKind
    public var state: State

    public init(baseOffset: Offset, kind: SegmentFileKind, state: State = .live) {
        self.baseOffset = baseOffset
        self.kind = kind
        self.state = state
    }

    private static let digits = 20

    public var text: String {
        var bytes = [UInt8](repeating: UInt8(ascii: "0"), count: Self.digits)
        var rest = baseOffset.rawValue.magnitude
        var index = Self.digits - 1
        while rest > 0 {
            bytes[index] += UInt8(rest % 10)
            rest /= 10
            index -= 1
        }
        bytes += kind.rawValue.utf8
        bytes += state.rawValue.utf8
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Parses a file name. Returns `nil` if it is not the name of a segment file.
    public init?(_ name: String) {
        guard let dot = name.utf8.firstIndex(of: UInt8(ascii: ".")),
            let offset = Int64(Substring(name.utf8[..<dot])), offset >= 0,
            let (kind, state) = Self.suffixes[String(Substring(name.utf8[dot...]))]
        else { return nil }
        self.init(baseOffset: Offset(offset), kind: kind, state: state)
    }

    private static let suffixes = Dictionary(
        uniqueKeysWithValues: SegmentFileKind.allCases.flatMap { kind in
            State.allCases.map { (kind.rawValue + $0.rawValue, (kind, $0)) }
        })
}
