extension [UInt8] {
    /// Returns 32 bytes from the system's random source, for deriving unpredictable values.
    static func random() -> [UInt8] {
        var source = SystemRandomNumberGenerator()
        return (0..<32).map { _ in .random(in: .min ... .max, using: &source) }
    }
}
