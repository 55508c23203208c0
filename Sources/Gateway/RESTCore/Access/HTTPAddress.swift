/// The address on which a gateway listens.
public struct HTTPAddress: Sendable, Equatable {
    /// `0.0.0.0` for all interfaces.
    public let host: String
    /// 0 selects a free port.
    public var port: Int
    public let isEncrypted: Bool

    /// The default address.
    public static let standard = HTTPAddress(host: "localhost", port: 8082)

    public init(host: String, port: Int, isEncrypted: Bool = false) {
        self.host = host
        self.port = port
        self.isEncrypted = isEncrypted
    }

    /// Parses `http://HOST:PORT` or `https://HOST:PORT`. An empty host means all interfaces.
    ///
    /// - Throws: a `RESTError` that describes the expected format.
    public init(_ text: String) throws(RESTError) {
        let lowercase = text.lowercased()
        let isEncrypted = lowercase.hasPrefix("https://")
        let prefix = isEncrypted ? 8 : lowercase.hasPrefix("http://") ? 7 : 0
        let rest = text.dropFirst(prefix)
        guard let colon = rest.lastIndex(of: ":"), !rest.contains("/"),
            let port = Int(rest[rest.index(after: colon)...]), 0...65_535 ~= port
        else {
            throw RESTError(400, "give http://HOST:PORT, or http://:PORT for all interfaces")
        }
        let host = rest[..<colon].filter { $0 != "[" && $0 != "]" }
        self.init(host: host.isEmpty ? "0.0.0.0" : host, port: port, isEncrypted: isEncrypted)
    }

    /// Whether this is a loopback address.
    public var isLocal: Bool {
        host.lowercased() == "localhost" || host == "::1" || host.hasPrefix("127.")
    }

    /// `http` or `https`
    public var scheme: String { isEncrypted ? "https" : "http" }

    /// `http://localhost:8082`
    public var url: String { "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(port)" }
}
