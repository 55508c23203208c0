import KafkaText
import KafkaWire
import BlockingAdmin

/// Checks of broker configuration and reachability.
extension ClusterSnapshot {
    func fencedBrokers() -> [Finding] {
        brokers.filter { $0.reachability == .isOffline }.map { broker in
            Finding(
                subject: "broker \(broker.id)", cause: "the broker is registered, but fenced",
                effect: "its partitions have moved to other leaders and have one replica fewer",
                remedy: "restart the broker; if it is permanently lost, move its replicas "
                    + "(martlet rebalance execute --drain \(broker.id)) and unregister it "
                    + "(martlet cluster unregister --id \(broker.id))",
                command: "martlet server --config server.properties")
        }
    }

    func wrongAddresses() -> [Finding] {
        brokers.compactMap { broker in
            let cause: String
            switch broker.reachability {
            case .reachable, .isOffline: return nil
            case .unknownHost: cause = "this machine cannot resolve that host name"
            case .connectionFailed(let reason):
                cause = "this machine cannot connect to that address (\(reason))"
            case .wrongNode(let who): cause = "that address belongs to \(who)"
            }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "the broker advertises \(broker.address), but \(cause)",
                effect: "clients cannot reach the partitions that it leads",
                remedy: "set advertised.listeners in the server.properties of broker "
                    + "\(broker.id) to an address at which clients can reach it, and restart it",
                command: nil)
        }
    }

    func ignoredSettings() -> [Finding] {
        reachableBrokers.compactMap { broker in
            let unknown = broker.unknownSettings.sorted()
            let idle = broker.ineffectiveSettings.sorted()
            guard !unknown.isEmpty || !idle.isEmpty else { return nil }
            let causes = [
                unknown.isEmpty ? nil : "unknown config keys: \(Formatting.list(unknown))",
                idle.isEmpty
                    ? nil : "config keys without effect in Martlet: \(Formatting.list(idle))",
            ]
            return Finding(
                subject: "broker \(broker.id)",
                cause: causes.compactMap(\.self).joined(separator: "; "),
                effect: "the node ignores these keys",
                remedy: "correct the names, or remove the keys from its server.properties "
                    + "(docs/reference/configuration.md lists the supported keys)",
                command: nil)
        }
    }

    func openListeners() -> [Finding] {
        reachableBrokers.compactMap { broker in
            let open = ListenerText.all(broker.settings).filter {
                $0.securityProtocol == "PLAINTEXT" && !$0.isLocal
            }
            guard !open.isEmpty else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "\(Formatting.list(open.map(\.text))) without TLS or SASL",
                effect: "anyone who can reach the port can read, write and delete all data",
                remedy: "bind the listener to an address that only trusted machines can reach "
                    + "(listeners), or restrict access with a firewall",
                command: nil)
        }
    }

    func expiringCertificates() -> [Finding] {
        let month: Int64 = 30 * 86_400_000
        return certificates.filter { $0.end - now.time < month }.map { certificate in
            let left = certificate.end - now.time
            let end = ISOInstant(milliseconds: certificate.end).text(.shortest)
            return Finding(
                subject: certificate.address,
                cause: left > 0
                    ? "the TLS certificate expires in \(Formatting.duration(left)), at \(end)"
                    : "the TLS certificate expired at \(end)",
                effect: "clients reject connections once it has expired",
                remedy: "renew the certificate",
                command: nil)
        }
    }
}

/// One entry of the `listeners` config.
struct ListenerText {
    /// The listener as it is configured: `NAME://host:port`.
    var text: String
    var securityProtocol: String

    /// Parses the listeners from a broker's configs.
    static func all(_ settings: [String: String]) -> [ListenerText] {
        var protocols: [String: String] = [:]
        for pair in list(settings["listener.security.protocol.map"]) {
            let parts = pair.split(separator: ":").map { String($0).trimmed.uppercased() }
            if parts.count == 2 { protocols[parts[0]] = parts[1] }
        }
        return list(settings["listeners"]).map { text in
            let name = text.prefix { $0 != ":" }.uppercased()
            return ListenerText(text: text, securityProtocol: protocols[name] ?? name)
        }
    }

    private static func list(_ text: String?) -> [String] {
        (text ?? "").split(separator: ",").map { String($0).trimmed }.filter { !$0.isEmpty }
    }

    /// Whether the listener binds a loopback address, so that only the broker's machine can reach
    /// it.
    var isLocal: Bool { HostPort.parseListener(text)?.address.isLoopback ?? false }
}
