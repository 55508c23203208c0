/// Which web pages may use the gateway from a browser. A page sends what its visitor may do: the
/// visitor's address, and credentials that the browser has kept.
public struct OriginRules: Sendable {
    /// Origins as browsers send them, `https://console.example.com`, or `*` for all.
    let allowed: [String]
    /// Whether the gateway is for its own machine only. Then `Host` has to name that, so that no
    /// page can pass for the gateway's own by a name that leads to this machine.
    let isLocal: Bool

    public init(allowed: [String], isLocal: Bool) {
        self.allowed = allowed
        self.isLocal = isLocal
    }

    /// Whether a page of that origin may read replies.
    public func allows(_ origin: String) -> Bool {
        allowed.contains("*") || allowed.contains { $0.lowercased() == origin.lowercased() }
    }

    /// - Parameters:
    ///   - host: the header, with the port where there is one.
    ///   - origin: the header; nil for what is no browser, and for a page's reads of its own site.
    /// - Throws: 403.
    public func check(_ method: String, host: String?, origin: String?) throws(RESTError) {
        if isLocal, let host, !Self.isLocal(host), !allowed.contains("*"),
            !allowed.contains(where: { Self.authority($0) == host.lowercased() })
        {
            throw RESTError(
                403,
                "This gateway listens for its own machine only, where nobody is called \(host): use "
                    + "localhost, or set martlet.gateway.allowed.origins to http://\(host)")
        }
        guard let origin, !["GET", "HEAD", "OPTIONS"].contains(method), !allows(origin),
            Self.authority(origin) != host?.lowercased()
        else { return }
        throw RESTError(
            403,
            "A page of \(origin) may change nothing here: set martlet.gateway.allowed.origins to "
                + "allow it")
    }

    /// `https://a.example:8443` as `a.example:8443`
    private static func authority(_ origin: String) -> String? {
        guard let range = origin.firstRange(of: "://") else { return nil }
        return origin[range.upperBound...].lowercased()
    }

    private static func isLocal(_ host: String) -> Bool {
        let bytes = host.utf8
        let name = Substring(
            bytes.first == UInt8(ascii: "[")
                ? bytes.prefix { $0 != UInt8(ascii: "]") }.dropFirst()
                : bytes.prefix { $0 != UInt8(ascii: ":") })
        return name.hasPrefix("127.") && name.utf8.allSatisfy("0123456789.".utf8.contains)
            || name == "::1" || name.lowercased() == "localhost"
    }
}
