import KafkaText

/// A server URL from a connector config, such as `ssl://host:61614/path`.
public struct ServerAddress: Sendable, Hashable, CustomStringConvertible {
    /// The lowercase scheme, such as `tcp`.
    public let scheme: String
    /// A host name or IP address. IPv6 addresses have no brackets.
    public let host: String
    public let port: Int
    /// The path, without its leading slash.
    public let path: String
    /// The query parameters, parsed from `name=value&name=value`.
    public let options: [String: String]

    public var description: String { HostPort(host: host, port: port).description }

    /// Creates the address of a plain TCP server.
    public init(host: String, port: Int) {
        scheme = "tcp"
        self.host = host
        self.port = port
        path = ""
        options = [:]
    }

    /// Parses a URL.
    ///
    /// - Parameter ports: the default port of each accepted scheme.
    /// - Returns: nil if the URL is malformed or has another scheme.
    public init?(_ url: String, ports: [String: Int]) {
        let parts = url.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, let defaultPort = ports[parts[0].lowercased()] else { return nil }
        scheme = parts[0].lowercased()
        let location = parts[1].prefix { $0 != "?" }
        let query = parts[1].dropFirst(location.count + 1).split(separator: "&")
        options = Dictionary(
            query.map { option in
                let name = option.prefix { $0 != "=" }
                return (String(name), String(option.dropFirst(name.count + 1)))
            }, uniquingKeysWith: { $1 })
        let authority = location.prefix { $0 != "/" }
        path = String(location.dropFirst(authority.count + 1))
        let server = HostPort.split(authority)
        // An IPv6 address needs its brackets.
        let forbidden = authority.first == "[" ? "@[]" : "@:"
        guard !server.host.isEmpty, !server.host.contains(where: forbidden.contains),
            let number = server.port.map({ Int($0) }) ?? defaultPort, (1...65_535).contains(number)
        else { return nil }
        host = server.host
        port = number
    }
}
