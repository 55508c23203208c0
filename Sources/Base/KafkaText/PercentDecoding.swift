extension String {
    /// The percent-decoded string. See `Substring.percentDecoded`.
    public var percentDecoded: String? { self[...].percentDecoded }
}

extension Substring {
    /// The decoded URL component, in which `%` and two hexadecimal digits encode one byte (RFC
    /// 3986). It is `nil` if digits are missing or the result is not UTF-8.
    public var percentDecoded: String? {
        guard utf8.contains(UInt8(ascii: "%")) else { return String(self) }
        var decoded: [UInt8] = []
        decoded.reserveCapacity(utf8.count)
        var rest = utf8.makeIterator()
        func digit() -> UInt8? {
            rest.next().flatMap { Character(Unicode.Scalar($0)).hexDigitValue }.map(UInt8.init)
        }
        while let byte = rest.next() {
            guard byte == UInt8(ascii: "%") else {
                decoded.append(byte)
                continue
            }
            guard let high = digit(), let low = digit() else { return nil }
            decoded.append(high << 4 | low)
        }
        return String(validating: decoded, as: UTF8.self)
    }
}
