import BlockingAdmin
import KafkaText
import MartletClient

/// Collects the certificates of a cluster: the one that each TLS listener presents, including those
/// between nodes, and the others in the stores of the brokers whose metrics are available.
struct CertificateQueries {
    let session: TolerantSession
    /// Whether the connection to the brokers is encrypted.
    let usesTLS: Bool

    /// Returns the certificates, and records the listeners that could not be checked.
    func certificates(_ snapshot: ClusterSnapshot) -> [ClusterSnapshot.Certificate] {
        var addresses: Set<String> = []
        let wanted =
            (snapshot.brokers.flatMap(listeners) + snapshot.reachableBrokers.flatMap(controllers))
            .filter { addresses.insert($0.address).inserted }
        var found: [ClusterSnapshot.Certificate] = []
        for (var certificate, result) in zip(
            wanted, CertificateQuery.ends(at: wanted.map(\.address)))
        {
            switch result {
            case .success(let end):
                certificate.end = end
                found.append(certificate)
            case .failure(let error):
                // The broker's metrics cover a listener that this machine cannot reach.
                let broker = certificate.broker.flatMap(snapshot.broker)
                guard broker?.metrics?.certificates.isEmpty ?? true else { continue }
                let subject = certificate.broker.map { "broker \($0)" } ?? certificate.address
                session.recordGap(.certificates, subject, reason: error.reason, isExpected: true)
            }
        }
        let presented = Dictionary(grouping: found, by: \.broker)
        return found
            + snapshot.reachableBrokers.flatMap { stored(by: $0, except: presented[$0.id] ?? []) }
    }

    /// Returns the TLS listeners of a broker, without their expiry.
    private func listeners(of broker: ClusterSnapshot.Broker) -> [ClusterSnapshot.Certificate] {
        switch broker.reachability {
        case .reachable, .tlsFailed: break
        case .isOffline, .unknownHost, .connectionFailed, .wrongNode: return []
        }
        var names: Set<String> = []
        let configured =
            ListenerText.all(broker.settings, key: "advertised.listeners")
            + ListenerText.all(broker.settings)
        var wanted: [ClusterSnapshot.Certificate] = []
        for listener in configured
        where names.insert(listener.name).inserted && listener.securityProtocol.hasSuffix("SSL") {
            guard let address = Self.address(of: listener, broker), broker.isVisible(address) else {
                if broker.metrics == nil {
                    let reason = "\(listener.text) is not reachable from this machine"
                    session.recordGap(
                        .certificates, "broker \(broker.id)", reason: reason, isExpected: true)
                }
                continue
            }
            wanted.append(
                .init(
                    address: address, end: 0,
                    name: "the TLS certificate of listener \(listener.name) of broker \(broker.id)",
                    broker: broker.id, isBetweenNodes: broker.connectsNodes(listener.name)))
        }
        // A proxy may terminate TLS at the address that clients use.
        if usesTLS { wanted.append(.init(address: broker.address, end: 0, broker: broker.id)) }
        return wanted
    }

    /// Returns a listener's `host:port`, with the broker's host if it binds all interfaces.
    private static func address(of listener: ListenerText, _ broker: ClusterSnapshot.Broker)
        -> String?
    {
        guard var address = HostPort.parseListener(listener.text)?.address, address.port != 0,
            let own = try? BrokerAddress.list(broker.address).first
        else { return nil }
        if ["", "0.0.0.0", "::"].contains(address.host) {
            address = HostPort(host: own.host, port: address.port)
        }
        return address.description
    }

    /// Returns the controllers that a broker connects to with TLS, without their expiry.
    private func controllers(of broker: ClusterSnapshot.Broker) -> [ClusterSnapshot.Certificate] {
        guard let name = broker.controllerListeners.first,
            ListenerText.securityProtocol(of: name, broker.settings).hasSuffix("SSL")
        else { return [] }
        return broker.controllers.filter { broker.isVisible($0.address) }.map { id, address in
            .init(
                address: address, end: 0,
                name: "the TLS certificate of \(id.map { "controller \($0)" } ?? "a controller")",
                isBetweenNodes: true)
        }
    }

    /// Returns the certificates in a broker's metrics that none of its listeners has presented.
    private func stored(
        by broker: ClusterSnapshot.Broker, except presented: [ClusterSnapshot.Certificate]
    ) -> [ClusterSnapshot.Certificate] {
        let shown = Set(presented.map(\.end))
        let others = (broker.metrics?.certificates ?? []).filter {
            $0.store != "keystore" || !shown.contains($0.end)
        }
        return Dictionary(grouping: others) { "\($0.store) \($0.end) \($0.subject)" }
            .sorted { $0.key < $1.key }.map { _, uses in
                .init(
                    address: "broker \(broker.id)", end: uses[0].end,
                    name: "the certificate \(uses[0].subject) in the \(uses[0].store) of "
                        + Formatting.list(uses.map(\.listener)),
                    broker: broker.id,
                    isBetweenNodes: uses.contains { broker.connectsNodes($0.listener) })
            }
    }
}
