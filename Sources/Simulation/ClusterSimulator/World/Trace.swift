/// A rolling hash of the simulation's events. Two runs of one seed must produce the same hash, in
/// debug and release builds and regardless of the process's hash seed.
struct Trace {
    private(set) var hash: UInt64 = 0xCBF2_9CE4_8422_2325
    /// Called with each line.
    var print: ((String) -> Void)?

    mutating func mix(_ value: UInt64) {
        hash = (hash ^ value) &* 0x0000_0100_0000_01B3
        hash ^= hash >> 29
    }

    mutating func mix(_ bytes: [UInt8]) {
        var word: UInt64 = 0
        var filled = 0
        for byte in bytes {
            word = word << 8 | UInt64(byte)
            filled += 1
            if filled == 8 {
                mix(word)
                word = 0
                filled = 0
            }
        }
        mix(word ^ UInt64(bytes.count) << 32)
    }

    /// Adds an event's time to the hash and prints the event.
    mutating func record(_ instant: Int64, _ text: @autoclosure () -> String) {
        mix(UInt64(bitPattern: instant))
        log(instant, text())
    }

    /// Prints a line without changing the hash, for information derived from recorded events.
    func log(_ instant: Int64, _ text: @autoclosure () -> String) {
        guard let print else { return }
        print("\(Self.time(instant)) \(text())")
    }

    /// Returns an instant in seconds, with three decimals.
    static func time(_ instant: Int64) -> String {
        let ms = instant / 1_000_000
        return "\(ms / 1000).\(String(ms % 1000 + 1000).dropFirst())"
    }
}
