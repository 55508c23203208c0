import KafkaText
import KafkaWire
import ToolSupport

/// Checks of broker configuration and reachability.
extension ClusterPicture {
    func absentBrokers() -> [Finding] {
        brokers.filter { $0.reach == .isAway }.map { broker in
            Finding(
                subject: "broker \(broker.id)", cause: "it is registered, and not in service",
                effect: "its partitions have other leaders and one replica less",
                remedy: "start it again, on its machine; if it is gone for good, take its replicas "
                    + "elsewhere (martlet rebalance execute --drain \(broker.id)) and unregister "
                    + "it (martlet cluster unregister --id \(broker.id))",
                command: "martlet server --config server.properties")
        }
    }

    func wrongAddresses() -> [Finding] {
        brokers.compactMap { broker in
            let cause: String
            switch broker.reach {
            case .answers, .isAway: return nil
            case .unknownHost: cause = "this machine cannot resolve it"
            case .refuses(let reason): cause = "it cannot be connected to from here (\(reason))"
            case .leadsElsewhere(let who): cause = "it leads to \(who)"
            }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "it advertises \(broker.address), and \(cause)",
                effect: "clients find no leader of the partitions that it leads",
                remedy: "set advertised.listeners in the server.properties of broker \(broker.id) "
                    + "to an address that leads there from where clients are, and restart it",
                command: nil)
        }
    }

    func ignoredSettings() -> [Finding] {
        answering.compactMap { broker in
            let unknown = broker.unknownSettings.sorted()
            let idle = broker.idleSettings.sorted()
            guard !unknown.isEmpty || !idle.isEmpty else { return nil }
            let causes = [
                unknown.isEmpty ? nil : "it does not know \(Words.list(unknown))",
                idle.isEmpty ? nil : "it does not act on \(Words.list(idle))",
            ]
            return Finding(
                subject: "broker \(broker.id)",
                cause: causes.compactMap(\.self).joined(separator: "; "),
                effect: "the node runs as if they were not set",
                remedy: "correct the names, or take the keys out of its server.properties "
                    + "(docs/reference/configuration.md has those that are served)",
                command: nil)
        }
    }

    func openListeners() -> [Finding] {
        answering.compactMap { broker in
            let open = ListenerText.all(broker.settings).filter {
                $0.securityProtocol == "PLAINTEXT" && !$0.isLocal
            }
            guard !open.isEmpty else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "\(Words.list(open.map(\.text))) without TLS or SASL",
                effect: "whoever reaches the port reads, writes and deletes everything",
                remedy: "listen on an address that only trusted machines reach (listeners), or let "
                    + "a firewall see to that",
                command: nil)
        }
    }

    func endingCertificates() -> [Finding] {
        let month: Int64 = 30 * 86_400_000
        return certificates.filter { $0.end - now.time < month }.map { certificate in
            let left = certificate.end - now.time
            let end = ISOInstant(milliseconds: certificate.end).text(.shortest)
            return Finding(
                subject: certificate.address,
                cause: left > 0
                    ? "its certificate ends in \(Words.duration(left)), at \(end)"
                    : "its certificate has ended at \(end)",
                effect: "clients refuse to connect from then on", remedy: "renew the certificate",
                command: nil)
        }
    }
}

/// One entry of the `listeners` config.
struct ListenerText {
    /// `NAME://host:port`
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

    /// Whether only this machine can connect to it.
    var isLocal: Bool { HostPort.parseListener(text)?.address.isLoopback ?? false }
}
