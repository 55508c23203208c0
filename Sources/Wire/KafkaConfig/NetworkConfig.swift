import KafkaText

/// A node's listeners, with their protocols, advertised addresses and roles.
struct NetworkConfig {
    let protocols: [String: SecurityProtocol]
    let controllerNames: [String]
    let listeners: [ListenerEndpoint]
    let advertised: [ListenerEndpoint]
    let advertisedControllers: [ListenerEndpoint]
    let interBrokerName: String
    let interBrokerProtocol: SecurityProtocol

    /// Parses the listener configs.
    ///
    /// - Throws: `ConfigError` for a malformed entry, a listener without a security protocol, a
    ///   duplicate name or port, or if the inter-broker listener is set both by name and by
    ///   protocol.
    init(_ reader: ConfigReader) throws(ConfigError) {
        let names = reader.list(.controllerListenerNames).map { $0.uppercased() }
        let protocols = try Self.protocols(reader, controllerNames: names)
        let listeners = try ListenerEndpoint.parse(
            reader.list(.listeners), key: "listeners", protocols: protocols,
            needsDistinctPorts: true)
        let own = reader.listIfSet(.advertisedListeners)
        let advertised = try ListenerEndpoint.parse(
            own ?? [], key: "advertised.listeners", protocols: protocols,
            needsDistinctPorts: false)
        let all = own == nil ? listeners : advertised
        (interBrokerName, interBrokerProtocol) = try Self.interBroker(reader, protocols)
        controllerNames = names
        self.protocols = protocols
        self.listeners = listeners
        self.advertised = all.filter { !names.contains($0.name) }
        let voters = try QuorumVoter.parse(reader.list(.controllerQuorumVoters))
        let voter = voters.first { Int64($0.id) == reader.number(.nodeID) }
        advertisedControllers = Self.advertisedControllers(
            names, advertised, listeners, voter: voter)
    }

    /// Parses `listener.security.protocol.map`. If it has its default value and no listener uses
    /// TLS or SASL, controller listeners default to PLAINTEXT.
    private static func protocols(
        _ reader: ConfigReader, controllerNames: [String]
    ) throws(ConfigError) -> [String: SecurityProtocol] {
        let key = ConfigKey.listenerSecurityProtocolMap
        let text = reader.text(key) ?? ""
        var map: [String: SecurityProtocol] = [:]
        for entry in text.commaSeparated where !entry.isEmpty {
            guard let colon = entry.lastIndex(of: ":"),
                let securityProtocol = SecurityProtocol(
                    rawValue: entry[entry.index(after: colon)...].javaTrimmed.uppercased())
            else {
                throw .invalidValue(
                    name: key.name, value: entry,
                    reason: "Expected NAME:PROTOCOL, where PROTOCOL is one of "
                        + SecurityProtocol.names.joined(separator: ", "))
            }
            let name = entry[..<colon].javaTrimmed.uppercased()
            guard map.updateValue(securityProtocol, forKey: name) == nil else {
                throw .invalidValue(
                    name: key.name, value: text, reason: "Listener \(name) is listed twice")
            }
        }
        let isDefault = text == BrokerConfigs.definition(key.name)?.defaultValue
        let used = reader.list(.listeners).compactMap(ListenerEndpoint.name) + controllerNames
        if isDefault, !SecurityProtocol.protects(used) {
            for name in controllerNames where map[name] == nil { map[name] = .plaintext }
        }
        return map
    }

    private static func interBroker(
        _ reader: ConfigReader, _ protocols: [String: SecurityProtocol]
    ) throws(ConfigError) -> (String, SecurityProtocol) {
        let securityProtocol = reader.text(.securityInterBrokerProtocol) ?? ""
        guard let name = reader.text(.interBrokerListenerName)?.uppercased() else {
            return (securityProtocol, SecurityProtocol(rawValue: securityProtocol) ?? .plaintext)
        }
        guard securityProtocol == SecurityProtocol.plaintext.rawValue else {
            throw .conflict(
                "Only one of inter.broker.listener.name and security.inter.broker.protocol "
                    + "should be set.")
        }
        guard let known = protocols[name] else {
            throw .conflict(
                "Listener with name \(name) defined in inter.broker.listener.name not found in "
                    + "listener.security.protocol.map.")
        }
        return (name, known)
    }

    /// Returns the advertised address of each controller listener, or else its bind address. If the
    /// first listener binds all interfaces, this node's address in the static voters is used
    /// instead.
    private static func advertisedControllers(
        _ names: [String], _ advertised: [ListenerEndpoint], _ listeners: [ListenerEndpoint],
        voter: QuorumVoter?
    ) -> [ListenerEndpoint] {
        names.enumerated().compactMap { index, name in
            if let endpoint = advertised.first(where: { $0.name == name }) { return endpoint }
            guard let endpoint = listeners.first(where: { $0.name == name }) else { return nil }
            guard endpoint.host == nil || endpoint.host == "0.0.0.0" else { return endpoint }
            let address = index == 0 ? voter?.address : nil
            return ListenerEndpoint(
                name: name, securityProtocol: endpoint.securityProtocol, host: address?.host,
                port: address?.port ?? endpoint.port)
        }
    }
}
