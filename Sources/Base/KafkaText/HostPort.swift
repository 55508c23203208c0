/// A host and a port.
public struct HostPort: Sendable, Hashable, CustomStringConvertible {
    /// The host name or address. An IPv6 address has no brackets.
    public let host: String
    /// The port, in 0...65535.
    public let port: Int

    /// Creates an address from a host and a port.
    public init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Parses `host:port` or `[address]:port`. Returns `nil` unless the host is a valid host name
    /// or address.
    public init?(_ text: some StringProtocol) {
        guard let address = HostPort(anyHost: text), Self.isValidHost(address.host) else {
            return nil
        }
        self = address
    }

    /// Parses `host:port` or `[address]:port` without validating the host, which may be empty.
    package init?(anyHost text: some StringProtocol) {
        let parts = Self.split(text)
        guard let port = parts.port.flatMap({ UInt16($0) }) else { return nil }
        self.init(host: parts.host, port: Int(port))
    }

    /// Splits `host[:port]` at the last colon outside brackets, and removes the brackets. Neither
    /// part is validated.
    package static func split(_ text: some StringProtocol) -> (host: String, port: String?) {
        let colon = text.last == "]" ? nil : text.lastIndex(of: ":")
        var host = text[..<(colon ?? text.endIndex)]
        if host.first == "[", host.last == "]" { host = host.dropFirst().dropLast() }
        return (String(host), colon.map { String(text[text.index(after: $0)...]) })
    }

    /// Parses `NAME://host:port`, in which the host may be empty and is not validated. The name is
    /// returned as written, and is `nil` if there is no `://`.
    package static func parseListener(
        _ text: some StringProtocol
    ) -> (name: String?, address: HostPort)? {
        guard let colon = text.firstIndex(of: ":"), text[colon...].hasPrefix("://") else {
            return HostPort(anyHost: text).map { (nil, $0) }
        }
        return HostPort(anyHost: text[colon...].dropFirst(3)).map { (String(text[..<colon]), $0) }
    }

    /// Returns whether Apache Kafka accepts `text` as a host name or address: one or more ASCII
    /// letters, digits or `-._:%`.
    package static func isValidHost(_ text: some StringProtocol) -> Bool {
        !text.isEmpty
            && text.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || "-._:%".contains($0))
            }
    }

    /// Whether the host is `localhost` or a loopback address.
    package var isLoopback: Bool {
        host.lowercased() == "localhost" || host == "::1" || host.hasPrefix("127.")
    }

    /// `host:port`, with brackets around an IPv6 address.
    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// The address of an HTTP listener.
public struct HTTPListenerAddress: Sendable, Hashable {
    /// The host name or address, or empty for all interfaces. An IPv6 address has no brackets.
    public var host: String
    /// The port, or 0 for any free port.
    public var port: Int
    /// Whether the listener uses HTTPS.
    public var isEncrypted: Bool

    /// Creates an address from its parts.
    public init(host: String, port: Int, isEncrypted: Bool = false) {
        self.host = host
        self.port = port
        self.isEncrypted = isEncrypted
    }

    /// Parses `http://HOST:PORT`, `https://HOST:PORT` or `HOST:PORT`. The host may be empty.
    public init?(_ text: String) {
        guard let (name, address) = HostPort.parseListener(text), !address.host.contains("/"),
            case let scheme = name?.lowercased() ?? "http", scheme == "http" || scheme == "https"
        else { return nil }
        self.init(host: address.host, port: address.port, isEncrypted: scheme == "https")
    }

    /// The host and the port.
    public var address: HostPort { HostPort(host: host, port: port) }
    /// `http` or `https`.
    public var scheme: String { isEncrypted ? "https" : "http" }
    /// The base URL, such as `http://localhost:8082`.
    public var url: String { "\(scheme)://\(address)" }
}
