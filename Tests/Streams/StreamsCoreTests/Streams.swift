import StreamsCore

/// String topics for tests, which write expected output as `key=value@time`.
let input = Topic("in", key: .utf8, value: .utf8)
let other = Topic("other", key: .utf8, value: .utf8)
let texts = Topic("out", key: .utf8, value: .utf8)
let counts = Topic("out", key: .utf8, value: .int64)

func windowed(_ size: Int64) -> Topic<Windowed<String>, Int64> {
    Topic("out", key: .windowed(.utf8, size: .milliseconds(size)), value: .int64)
}
let sessions = Topic("out", key: .session(.utf8), value: .int64)

extension TopologyTest {
    /// Returns the output since the last call.
    func seen<Key, Value>(_ topic: Topic<Key, Value>) throws -> [String] {
        try read(topic).map { output in
            let key = output.key.map { ($0 as? Windowed<String>)?.text ?? "\($0)" } ?? "-"
            return "\(key)=\(output.value.map { "\($0)" } ?? "-")@\(output.timestamp)"
        }
    }
}

extension Windowed where Key == String {
    var text: String { "\(key)[\(window.start),\(window.end)]" }
}

/// A seeded random number generator.
struct Seeded: RandomNumberGenerator {
    private var state: UInt64
    init(_ seed: UInt64) { state = seed &* 0x9E37_79B9_7F4A_7C15 &+ 1 }
    mutating func next() -> UInt64 {
        state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return (state >> 33) | (state << 31)
    }
}
