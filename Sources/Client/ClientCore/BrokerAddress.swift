import KafkaText

/// The host and port of a broker.
public struct BrokerAddress: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// A host name, an IPv4 address, or an IPv6 address without its brackets.
    public var host: String
    /// 1 to 65535.
    public var port: UInt16

    public init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// Parses a non-empty, comma-separated list of `host:port` or `[ipv6]:port`, each with an
    /// optional `LISTENER://` prefix.
    ///
    /// - Parameter key: the name of the setting, for error messages.
    /// - Throws: `invalidSetting` for `key`.
    public static func list(
        _ text: String, of key: String = "bootstrap.servers"
    ) throws(ClientError) -> [BrokerAddress] {
        var addresses: [BrokerAddress] = []
        for part in text.split(separator: ",") {
            let part = part.javaTrimmed
            guard !part.isEmpty else { continue }
            guard let address = BrokerAddress(part) else {
                throw .invalidSetting(
                    key: key, value: text, reason: "'\(part)' is not a valid host:port")
            }
            addresses.append(address)
        }
        guard !addresses.isEmpty else {
            throw .invalidSetting(
                key: key, value: text, reason: "expected at least one host:port")
        }
        return addresses
    }

    private init?(_ text: String) {
        let last = text.split(separator: "/", omittingEmptySubsequences: false).last
        guard let address = last.flatMap({ HostPort(anyHost: $0) }), !address.host.isEmpty,
            address.port > 0
        else { return nil }
        self.init(host: address.host, port: UInt16(address.port))
    }

    public static func < (a: BrokerAddress, b: BrokerAddress) -> Bool {
        (a.host, a.port) < (b.host, b.port)
    }
    public var description: String { HostPort(host: host, port: Int(port)).description }
}
