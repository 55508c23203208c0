import KafkaWire

/// A span of event time, in milliseconds since the epoch.
public struct Window: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var start: Int64
    /// Exclusive for tumbling and hopping windows; inclusive for sliding and session windows.
    public var end: Int64

    @inlinable public init(start: Int64, end: Int64) {
        self.start = start
        self.end = end
    }

    @inlinable public static func < (a: Window, b: Window) -> Bool {
        (a.start, a.end) < (b.start, b.end)
    }
    @inlinable public var description: String { "\(start)–\(end)" }
}

/// A key within a window.
public struct Windowed<Key: Sendable>: Sendable {
    public var key: Key
    public var window: Window

    @inlinable public init(_ key: Key, _ window: Window) {
        self.key = key
        self.window = window
    }
}

extension Windowed: Equatable where Key: Equatable {}
extension Windowed: Hashable where Key: Hashable {}

extension Format {
    /// Keys of tumbling, hopping and sliding windows, as `TimeWindowedSerializer` writes them.
    ///
    /// - Parameter size: the window size, which is not part of the serialized key.
    @inlinable public static func windowed<Key>(_ key: Format<Key>, size: Duration) -> Format
    where Value == Windowed<Key> {
        Format(
            make: nil, hasSameBytes: key.windowedHasSameBytes, encodingVersion: key.encodingVersion,
            windowSuffixSize: 8,
            write: { value, bytes in
                try key.write(value.key, &bytes)
                try Format<Int64>.bigEndian.write(value.window.start, &bytes)
            },
            read: { bytes in
                guard bytes.count >= 8 else {
                    throw FormatError(
                        "a windowed key is too short to contain the window's start time")
                }
                let start: Int64 = bytes.integer(at: bytes.count - 8)
                return Windowed(
                    try key.read(bytes.extracting(0..<bytes.count - 8)),
                    Window(start: start, end: start.saturatingSum(size.milliseconds)))
            })
    }

    /// Keys of sessions, as `SessionWindowedSerializer` writes them.
    @inlinable public static func session<Key>(_ key: Format<Key>) -> Format
    where Value == Windowed<Key> {
        Format(
            make: nil, hasSameBytes: key.windowedHasSameBytes, encodingVersion: key.encodingVersion,
            windowSuffixSize: 16,
            write: { value, bytes in
                try key.write(value.key, &bytes)
                try Format<Int64>.bigEndian.write(value.window.end, &bytes)
                try Format<Int64>.bigEndian.write(value.window.start, &bytes)
            },
            read: { bytes in
                guard bytes.count >= 16 else {
                    throw FormatError(
                        "a session key is too short to contain the session's start and end times")
                }
                return Windowed(
                    try key.read(bytes.extracting(0..<bytes.count - 16)),
                    Window(
                        start: bytes.integer(at: bytes.count - 8),
                        end: bytes.integer(at: bytes.count - 16)))
            })
    }
}

extension Format where Value: Sendable {
    /// Returns whether two windowed keys serialize to the same bytes; `nil` if the key format
    /// cannot determine that without serializing.
    @inlinable var windowedHasSameBytes: (@Sendable (Windowed<Value>, Windowed<Value>) -> Bool)? {
        guard let hasSameBytes else { return nil }
        return { $0.window == $1.window && hasSameBytes($0.key, $1.key) }
    }
}

extension Duration {
    /// Whole milliseconds, at most `Int64.max`.
    @inlinable var milliseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds.saturatingProduct(1000).saturatingSum(attoseconds / 1_000_000_000_000_000)
    }
}
