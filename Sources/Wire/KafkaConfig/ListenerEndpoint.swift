import KafkaText

/// An address of `listeners` or `advertised.listeners`: `NAME://host:port`.
public struct ListenerEndpoint: Sendable, Equatable {
    /// The listener name, in uppercase.
    public let name: String
    /// The listener's security protocol.
    public let securityProtocol: SecurityProtocol
    /// The host name or address. `nil` means all interfaces or, if advertised, this machine's host
    /// name.
    public let host: String?
    /// The port, in 0...65535. Port 0 selects a free port.
    public let port: Int

    /// Parses the entries of a listener config.
    ///
    /// - Parameters:
    ///   - key: The config key, for error messages.
    ///   - needsDistinctPorts: Whether to reject two listeners on one port, unless the port is 0 or
    ///     one listener is IPv4 and the other IPv6.
    /// - Throws: `ConfigError` for a malformed entry, a name without a security protocol, or a
    ///   duplicate name or port.
    static func parse(
        _ entries: [String], key: String, protocols: [String: SecurityProtocol],
        needsDistinctPorts: Bool
    ) throws(ConfigError) -> [ListenerEndpoint] {
        var endpoints: [ListenerEndpoint] = []
        for entry in entries {
            guard let parts = split(entry) else {
                throw .invalidValue(
                    name: key, value: entry,
                    reason: "Expected NAME://host:port with a port from 0 to 65535")
            }
            guard let securityProtocol = protocols[parts.name] else {
                throw .invalidValue(
                    name: key, value: entry,
                    reason: "No security protocol defined for listener \(parts.name) in "
                        + "listener.security.protocol.map")
            }
            endpoints.append(
                ListenerEndpoint(
                    name: parts.name, securityProtocol: securityProtocol, host: parts.host,
                    port: parts.port))
        }
        try checkDistinct(endpoints, entries, key, needsDistinctPorts)
        return endpoints
    }

    /// Returns the uppercased name before `://`, or `nil` if there is none.
    static func name(of entry: String) -> String? {
        guard let colon = entry.firstIndex(of: ":"), entry[colon...].hasPrefix("://") else {
            return nil
        }
        return entry[..<colon].uppercased()
    }

    private static func split(_ entry: String) -> (name: String, host: String?, port: Int)? {
        guard case (let name?, let address)? = HostPort.parseListener(entry), !name.isEmpty,
            address.host.isEmpty || HostPort.isValidHost(address.host)
        else { return nil }
        return (name.uppercased(), address.host.isEmpty ? nil : address.host, address.port)
    }

    private static func checkDistinct(
        _ endpoints: [ListenerEndpoint], _ entries: [String], _ key: String, _ ports: Bool
    ) throws(ConfigError) {
        for (index, endpoint) in endpoints.enumerated() {
            for earlier in endpoints[..<index] {
                if earlier.name == endpoint.name {
                    throw .invalidValue(
                        name: key, value: entries.joined(separator: ","),
                        reason: "Each listener must have a different name")
                }
                guard ports, endpoint.port != 0, earlier.port == endpoint.port else { continue }
                let families = [earlier.isIPv4, earlier.isIPv6, endpoint.isIPv4, endpoint.isIPv6]
                if families == [true, false, false, true] { continue }
                if families == [false, true, true, false] { continue }
                throw .invalidValue(
                    name: key, value: entries.joined(separator: ","),
                    reason: "Each listener must have a different port unless one listener has an "
                        + "IPv4 address and the other an IPv6 address")
            }
        }
    }

    private var isIPv6: Bool { host?.contains(":") ?? false }

    private var isIPv4: Bool {
        guard let parts = host?.split(separator: ".", omittingEmptySubsequences: false) else {
            return false
        }
        return parts.count == 4 && parts.allSatisfy { UInt8($0) != nil }
    }
}
