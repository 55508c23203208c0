import KafkaText

/// Numbers with a fixed number of decimals, as `%.2f` writes them.
package enum Decimals {
    /// Formats `value` rounded half up to `digits` decimals (0 to 6). `NaN` and infinities are
    /// written by name.
    package static func text(_ value: Double, _ digits: Int) -> String {
        guard value.isFinite else { return value.isNaN ? "NaN" : "Infinity" }
        var scale: Double = 1
        for _ in 0..<digits { scale *= 10 }
        let scaled = (abs(value) * scale).rounded()
        let sign = value < 0 && scaled > 0 ? "-" : ""
        guard digits > 0 else { return sign + String(UInt64(scaled)) }
        let whole = UInt64(scaled / scale)
        let fraction = String(UInt64(scaled - Double(whole) * scale))
        return "\(sign)\(whole).\(fraction.zeroPadded(to: digits))"
    }
}
