/// An IP address.
public struct NetworkAddress: Hashable, Sendable, CustomStringConvertible {
    /// The address bytes: 4 for IPv4, 16 for IPv6.
    public let bytes: [UInt8]

    /// Parses an address, or returns `nil` if it is invalid. Forms such as `::ffff:1.2.3.4`, which
    /// no socket reports, are rejected.
    public init?(_ text: String) {
        let parsed = text.contains(":") ? Self.version6(text) : Self.version4(text)
        guard let parsed else { return nil }
        bytes = parsed
    }

    /// Returns `nil` unless there are 4 or 16 bytes.
    public init?(_ bytes: [UInt8]) {
        guard bytes.count == 4 || bytes.count == 16 else { return nil }
        self.bytes = bytes
    }

    /// The address in Java's format; an IPv6 address has one group for every two bytes.
    public var description: String {
        guard bytes.count == 16 else { return bytes.map { "\($0)" }.joined(separator: ".") }
        return stride(from: 0, to: 16, by: 2).map {
            String(UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1]), radix: 16)
        }.joined(separator: ":")
    }

    private static func version4(_ text: String) -> [UInt8]? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        let bytes = parts.compactMap { UInt8($0) }
        return parts.count == 4 && bytes.count == 4 ? bytes : nil
    }

    private static func version6(_ text: String) -> [UInt8]? {
        // Drop the scope (`%eth0`), which is meaningless on other hosts.
        let address = text.prefix { $0 != "%" }
        guard let gap = address.firstRange(of: "::") else {
            let all = groups(address)
            return all?.count == 16 ? all : nil
        }
        guard let head = groups(address[..<gap.lowerBound]),
            let tail = groups(address[gap.upperBound...]), head.count + tail.count < 16
        else { return nil }
        return head + Array(repeating: 0, count: 16 - head.count - tail.count) + tail
    }

    private static func groups(_ text: Substring) -> [UInt8]? {
        guard !text.isEmpty else { return [] }
        var bytes: [UInt8] = []
        for group in text.split(separator: ":", omittingEmptySubsequences: false) {
            guard group.utf8.count <= 4, let number = UInt16(group, radix: 16) else { return nil }
            bytes += [UInt8(number >> 8), UInt8(truncatingIfNeeded: number)]
        }
        return bytes
    }
}

/// A CIDR range of addresses with a common prefix, such as `10.1.0.0/16`.
public struct NetworkRange: Hashable, Sendable {
    private let first: NetworkAddress
    private let bits: Int

    /// Parses a range, or returns `nil` if it is invalid.
    public init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[1].allSatisfy(\.isNumber), let bits = Int(parts[1]),
            let address = NetworkAddress(String(parts[0])), bits <= address.bytes.count * 8
        else { return nil }
        first = address
        self.bits = bits
    }

    /// Returns whether the range contains `address`.
    public func contains(_ address: NetworkAddress) -> Bool {
        guard address.bytes.count == first.bytes.count else { return false }
        let whole = bits / 8
        guard address.bytes.prefix(whole) == first.bytes.prefix(whole) else { return false }
        let rest = bits % 8
        return rest == 0 || (address.bytes[whole] ^ first.bytes[whole]) >> (8 - rest) == 0
    }
}
