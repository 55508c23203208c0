/// A name in a certificate, or the base of a subtree of such names (RFC 5280, 4.2.1.6).
struct GeneralName {
    /// The tags of the types that can be compared.
    static let email: UInt8 = 0x81
    static let dns = X509Certificate.AlternativeName.dnsTag
    static let directory: UInt8 = 0xA4
    static let uri: UInt8 = 0x86
    static let address = X509Certificate.AlternativeName.addressTag

    private static let dot = UInt8(ascii: ".")
    private static let at = UInt8(ascii: "@")

    private let tag: UInt8
    /// An address, or text in lowercase without a trailing dot.
    private var bytes: ArraySlice<UInt8> = []
    private var directoryName: X500Name?
    /// The host of an email address or a URI; `nil` if it has none.
    private var host: ArraySlice<UInt8>?

    /// The type of name, however it is encoded.
    var type: UInt8 { tag & 0x1F }

    /// - Throws: `FormatError`.
    init(tag: UInt8, _ content: [UInt8]) throws {
        self.tag = tag
        switch tag {
        case Self.directory: directoryName = try X500Name(ASN1Value(content))
        case Self.address: bytes = content[...]
        default:
            let lowercase: [UInt8] = content.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
            bytes = Self.withoutTrailingDot(lowercase[...])
        }
        if tag == Self.email, let at = bytes.lastIndex(of: Self.at) { host = bytes[(at + 1)...] }
        if tag == Self.uri { host = Self.host(ofURI: bytes) }
    }

    init(_ name: X500Name) {
        tag = Self.directory
        directoryName = name
    }

    /// Whether it is an IP address or has the syntax of a host name, without wildcards.
    var isHost: Bool { tag == Self.address || Self.isHostName(bytes) }

    /// Returns whether `name` is in the subtree with this base, or `nil` if that cannot be decided.
    func contains(_ name: GeneralName) -> Bool? {
        guard tag == name.tag else { return nil }
        switch tag {
        case Self.dns:
            guard ends(name.bytes) else { return false }
            let before = name.bytes.dropLast(bytes.count).last
            return bytes.isEmpty || bytes.first == Self.dot || before == nil || before == Self.dot
        case Self.email, Self.uri:
            guard let other = name.host else { return nil }
            if tag == Self.email, host != nil { return bytes == name.bytes }
            return bytes.first == Self.dot ? ends(other) : bytes == other
        case Self.directory:
            return directoryName.flatMap { name.directoryName?.isWithin($0) }
        case Self.address:
            // The base is an address followed by its mask.
            let size = name.bytes.count
            guard [8, 32].contains(bytes.count), [4, 16].contains(size) else { return nil }
            guard bytes.count == 2 * size else { return false }
            return (0..<size).allSatisfy { (index: Int) in
                let difference: UInt8 = bytes[index] ^ name.bytes[index]
                return difference & bytes[size + index] == 0
            }
        default: return nil
        }
    }

    private func ends(_ text: ArraySlice<UInt8>) -> Bool { text.suffix(bytes.count) == bytes }

    private static func withoutTrailingDot(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        text.count > 1 && text.last == dot ? text.dropLast() : text
    }

    private static func isHostName(_ text: ArraySlice<UInt8>) -> Bool {
        text.split(separator: dot, omittingEmptySubsequences: false).allSatisfy {
            !$0.isEmpty && $0.allSatisfy(X509Certificate.isHostNameByte)
        }
    }

    private static func host(ofURI uri: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        let colon = UInt8(ascii: ":")
        let rest = uri.drop { $0 != colon }
        guard rest.starts(with: "://".utf8) else { return nil }
        var authority = rest.dropFirst(3).prefix { !"/?#".utf8.contains($0) }
        if let user = authority.lastIndex(of: at) { authority = authority[(user + 1)...] }
        let host = withoutTrailingDot(authority.prefix { $0 != colon })
        return host.isEmpty || host.contains(where: { "%[".utf8.contains($0) }) ? nil : host
    }
}
