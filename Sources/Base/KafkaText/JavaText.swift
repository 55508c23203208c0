/// Formats a number as Java does, with an exponent for magnitudes of at least 10^7 or below 10^-3.
public func javaText<Number: BinaryFloatingPoint & CustomStringConvertible>(
    _ value: Number
) -> String {
    guard value.isFinite else {
        return value.isNaN ? "NaN" : value < 0 ? "-Infinity" : "Infinity"
    }
    let size = value.magnitude
    guard size != 0, size >= 1e7 || size < 1e-3 else { return value.description }
    let halves = "\(size)".split(separator: "e")
    var exponent = halves.count > 1 ? Int(halves[1]) ?? 0 : 0
    let parts = halves[0].split(separator: ".")
    var whole = String(parts[0])
    var fraction = parts.count > 1 ? String(parts[1]) : ""
    // Move the decimal point to just after the first nonzero digit.
    if whole == "0" {
        let zeros = fraction.prefix { $0 == "0" }.count
        exponent -= zeros + 1
        fraction = String(fraction.dropFirst(zeros))
        whole = String(fraction.removeFirst())
    } else {
        exponent += whole.count - 1
        fraction = whole.dropFirst() + fraction
        whole = String(whole.prefix(1))
    }
    while fraction.last == "0" { fraction.removeLast() }
    return "\(value < 0 ? "-" : "")\(whole).\(fraction.isEmpty ? "0" : fraction)E\(exponent)"
}
