import BlockingAdmin
import KafkaText
import KafkaWire

/// Checks of broker configuration and reachability.
extension ClusterSnapshot {
    func fencedBrokers() -> [Finding] {
        let fenced = brokers.filter { $0.reachability == .isOffline }
        let holders = fenced.isEmpty ? [] : replicaHolders
        let leaderless = fenced.isEmpty ? [] : holdersOfLeaderless
        return fenced.map { broker in
            var finding = Finding(
                subject: "broker \(broker.id)", cause: "the broker is registered, but fenced",
                remedy: "restart the broker or, if it is running, check its network path to the "
                    + "controller; if it is permanently lost, move its replicas "
                    + "(martlet rebalance execute --drain \(broker.id)) and unregister it "
                    + "(martlet cluster unregister --id \(broker.id))",
                command: "martlet server --config server.properties")
            adviseForBalancer(&finding, fenced: broker.id, holders: holders)
            if leaderless.contains(broker.id) {
                finding.remedy? +=
                    ". Keep its disks: it has replicas of partitions without a leader, and may "
                    + "have the only copy of their newest records"
            }
            return finding
        }
    }

    /// The brokers with a replica of a partition that has no leader.
    private var holdersOfLeaderless: Set<Int32> {
        let partitions = partitionsByTopic.lazy.flatMap(\.1).filter { $0.1.leader == nil }
        return Set(partitions.flatMap(\.1.replicas))
    }

    func unresponsiveBrokers() -> [Finding] {
        guard !isQuorumLost else { return [] }
        return brokers.compactMap { broker in
            guard broker.isUnresponsive, case .connectionFailed(let reason) = broker.reachability
            else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "\(broker.address) accepts connections, but does not serve them (\(reason))")
        }
    }

    func wrongAddresses() -> [Finding] {
        let isQuorumLost = isQuorumLost
        return brokers.filter { !$0.isUnresponsive }.compactMap { broker in
            let cause: String
            switch broker.reachability {
            case .reachable, .isOffline, .tlsFailed: return nil
            // Without a controller, a broker that is down is never fenced.
            case .unknownHost where isQuorumLost, .connectionFailed where isQuorumLost: return nil
            case .unknownHost: cause = "this machine cannot resolve that host name"
            case .connectionFailed(let reason):
                cause = "this machine cannot connect to that address (\(reason))"
            case .wrongNode(let who): cause = "that address belongs to \(who)"
            }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "the broker advertises \(broker.address), but \(cause)",
                remedy: "set advertised.listeners in the server.properties of broker "
                    + "\(broker.id) to an address at which clients can reach it, and restart it")
        }
    }

    func ignoredSettings() -> [Finding] {
        reachableBrokers.compactMap { broker in
            guard !broker.unknownSettings.isEmpty else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "unknown config keys: \(Formatting.list(broker.unknownSettings.sorted()))")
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
                cause: "\(Formatting.list(open.map(\.text))) without TLS or SASL")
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
                    ? "\(certificate.name) expires in \(Formatting.duration(left)), at \(end)"
                    : "\(certificate.name) expired at \(end)",
                effect: certificate.isBetweenNodes
                    ? "once it has expired, nodes cannot open new connections to each other, so "
                        + "replication or the quorum fails"
                    : "clients reject connections once it has expired",
                remedy: "renew the certificate")
        }
    }

    /// Returns the brokers with which TLS fails, unless an expired certificate explains it.
    func rejectedCertificates() -> [Finding] {
        let expired = Set(certificates.filter { $0.end < now.time }.map(\.address))
        return brokers.compactMap { broker in
            guard case .tlsFailed(let reason) = broker.reachability,
                !expired.contains(broker.address)
            else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "TLS with \(broker.address) fails, although it works with other brokers: "
                    + reason,
                effect: "clients cannot reach the partitions that it leads",
                remedy: "check the key store and trust store of that listener on broker "
                    + "\(broker.id)")
        }
    }
}

/// One entry of the `listeners` or `advertised.listeners` config.
struct ListenerText {
    /// The listener as it is configured: `NAME://host:port`.
    var text: String
    var securityProtocol: String

    /// The listener's name, in uppercase.
    var name: String { text.prefix { $0 != ":" }.uppercased() }

    /// Parses the listeners from a broker's configs.
    static func all(_ settings: [String: String], key: String = "listeners") -> [ListenerText] {
        list(settings[key]).map { text in
            let name = text.prefix { $0 != ":" }.uppercased()
            return ListenerText(text: text, securityProtocol: securityProtocol(of: name, settings))
        }
    }

    /// Returns the security protocol of a listener name according to a broker's configs.
    static func securityProtocol(of name: String, _ settings: [String: String]) -> String {
        for pair in list(settings["listener.security.protocol.map"]) {
            let parts = pair.split(separator: ":").map { String($0).trimmed.uppercased() }
            if parts.count == 2, parts[0] == name { return parts[1] }
        }
        return name
    }

    /// Splits a comma-separated config value.
    static func list(_ text: String?) -> [String] {
        (text ?? "").split(separator: ",").map { String($0).trimmed }.filter { !$0.isEmpty }
    }

    /// Whether the listener binds a loopback address, so that only the broker's machine can reach
    /// it.
    var isLocal: Bool { HostPort.parseListener(text)?.address.isLoopback ?? false }
}

extension ClusterSnapshot.Broker {
    /// The names of the controller listeners, in uppercase. Nodes connect to the first.
    var controllerListeners: [String] {
        ListenerText.list(settings["controller.listener.names"]?.uppercased())
    }

    /// The controllers in the broker's configs: `host:port`, and the ID in a static quorum.
    var controllers: [(id: String?, address: String)] {
        let voters = ListenerText.list(settings["controller.quorum.voters"])
        let entries =
            voters.isEmpty
            ? ListenerText.list(settings["controller.quorum.bootstrap.servers"]) : voters
        return entries.map { entry in
            let parts = entry.split(separator: "@", maxSplits: 1).map(String.init)
            return parts.count == 2 ? (parts[0], parts[1]) : (nil, entry)
        }
    }

    /// Returns whether nodes connect to each other through a listener.
    func connectsNodes(_ listener: String) -> Bool {
        let own =
            settings["inter.broker.listener.name"] ?? settings["security.inter.broker.protocol"]
        return listener == own?.uppercased() || controllerListeners.contains(listener)
    }
}
