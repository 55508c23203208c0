import KafkaWire
import StreamsCore
import Testing

@Suite struct StateChangesTests {
    /// Uses few distinct bytes, including zero, so that keys repeat and are prefixes of each other.
    @Test(arguments: 1...20) func yieldsLastChangeOfEachKeyInOrder(_ seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var changes = StateChanges()
        var expected: [[UInt8]: [UInt8]?] = [:]
        for number in 0..<Int(seed) * 100 {
            let start = [UInt8](
                repeating: 0, count: [0, 5, 6, 13, 20].randomElement(using: &random) ?? 0)
            let key =
                start
                + (0..<Int.random(in: 0...4, using: &random)).compactMap { _ in
                    [0, 8, 255].randomElement(using: &random)
                }
            let value = [nil, [], Array("\(number)".utf8)][number % 3]
            changes.set(key, value)
            expected[key] = .some(value)
        }
        var keys: [[UInt8]] = []
        var values: [[UInt8]?] = []
        try changes.forEachInOrder { key, value in
            keys.append(try Format.bytes.read(key))
            if let value { values.append(try Format.bytes.read(value)) } else { values.append(nil) }
        }
        let sorted = expected.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        #expect(keys == sorted.map(\.key))
        #expect(values == sorted.map(\.value))
    }
}
