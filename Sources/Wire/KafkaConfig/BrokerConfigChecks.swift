extension BrokerConfig {
    /// Validates the constraints between values, as Apache Kafka does at startup.
    ///
    /// - Throws: `ConfigError.conflict` with a message that names the keys.
    func check() throws(ConfigError) {
        try checkIdentity()
        try checkCordonedDirectories()
        try checkReplication()
        try checkQuorum()
        try checkListeners()
        try checkAdminListener()
        try BrokerConfigs.checkConsistency(self)
    }

    private func checkIdentity() throws(ConfigError) {
        let brokerID = number(.brokerID)
        try require(
            brokerID == Int64(nodeID),
            "node.id (\(nodeID)) and broker.id (\(brokerID)) must be set to the same value; "
                + "broker.id is deprecated.")
    }

    private func checkCordonedDirectories() throws(ConfigError) {
        let cordoned = list(.cordonedLogDirs)
        if cordoned.contains("*") {
            try require(
                cordoned.count == 1,
                "When cordoned.log.dirs is set to *, it must not contain other values")
        } else {
            let missing = cordoned.filter { !logDirs.contains($0) }
            try require(
                missing.isEmpty,
                "All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing "
                    + "entries: \(missing.joined(separator: ", "))")
        }
    }

    private func checkReplication() throws(ConfigError) {
        let wait = number(.replicaFetchWaitMaxMs)
        let timeout = number(.replicaSocketTimeoutMs)
        let lag = number(.replicaLagTimeMaxMs)
        try require(
            wait <= timeout,
            "replica.fetch.wait.max.ms (\(wait)) must not exceed replica.socket.timeout.ms "
                + "(\(timeout)), or idle fetches would time out")
        try require(
            wait <= lag,
            "replica.fetch.wait.max.ms (\(wait)) must not exceed replica.lag.time.max.ms "
                + "(\(lag)), or idle replicas would be removed from the ISR")
    }

    private func checkQuorum() throws(ConfigError) {
        try require(
            !quorumVoters.isEmpty || !quorumBootstrapServers.isEmpty,
            "When process.roles is set, either controller.quorum.bootstrap.servers or "
                + "controller.quorum.voters must list the controllers.")
        let isVoter = quorumVoters.contains { $0.id == nodeID }
        if isController {
            try require(
                quorumVoters.isEmpty || isVoter,
                "If process.roles contains the 'controller' role, the node id \(nodeID) must be "
                    + "included in controller.quorum.voters")
            let names = listeners.map(\.name)
            let undefined = controllerListenerNames.filter { !names.contains($0) }
            try require(
                undefined.isEmpty,
                "controller.listener.names must only contain values appearing in listeners when "
                    + "running the controller role, not \(undefined.joined(separator: ","))")
        } else {
            try require(
                !isVoter,
                "If process.roles contains just the 'broker' role, the node id \(nodeID) must not "
                    + "be included in controller.quorum.voters")
            try require(
                !flag(.controllerQuorumAutoJoinEnable),
                "controller.quorum.auto.join.enable requires the 'controller' role in "
                    + "process.roles.")
            try require(
                controllerListeners.isEmpty,
                "controller.listener.names must not contain a value appearing in listeners when "
                    + "running just the broker role")
            let undefined = controllerListenerNames.filter { securityProtocols[$0] == nil }
            try require(
                undefined.isEmpty,
                "Controller listener \(undefined.joined(separator: ",")) is not found in "
                    + "listener.security.protocol.map")
        }
    }

    private func checkListeners() throws(ConfigError) {
        let unroutable = (advertisedListeners + advertisedControllerListeners)
            .contains { $0.host == "0.0.0.0" }
        try require(
            !unroutable,
            "advertised.listeners cannot use the nonroutable meta-address 0.0.0.0; set it to an "
                + "address that clients can reach")
        guard isBroker else {
            try require(
                brokerListeners.isEmpty,
                "listeners must only contain names of controller.listener.names when "
                    + "process.roles=controller")
            try require(
                text(.interBrokerListenerName) == nil
                    || !controllerListenerNames.contains(interBrokerListenerName),
                "controller.listener.names must not contain inter.broker.listener.name when "
                    + "process.roles=controller")
            return
        }
        let names = advertisedListeners.map(\.name)
        try require(
            !names.isEmpty,
            "There must be at least one broker advertised listener. Perhaps all listeners appear "
                + "in controller.listener.names?")
        try require(
            names.contains(interBrokerListenerName),
            "inter.broker.listener.name (\(interBrokerListenerName)) must be a listener name "
                + "defined in advertised.listeners: \(names.joined(separator: ","))")
        let all = listeners.map(\.name)
        try require(
            names.allSatisfy(all.contains),
            "advertised.listeners (\(names.joined(separator: ","))) must only have listener names "
                + "that are defined in listeners (\(all.joined(separator: ",")))")
        let mechanisms = values(ofListener: interBrokerListenerName).list(.saslEnabledMechanisms)
        let mechanism = text(.saslMechanismInterBrokerProtocol) ?? ""
        try require(
            !interBrokerSecurityProtocol.usesSASL || mechanisms.contains(mechanism),
            "sasl.mechanism.inter.broker.protocol (\(mechanism)) must be included in "
                + "sasl.enabled.mechanisms when the inter-broker listener uses SASL")
    }
}

/// Throws `ConfigError.conflict` with `sentence` unless `condition` holds.
func require(_ condition: Bool, _ sentence: @autoclosure () -> String) throws(ConfigError) {
    if !condition { throw .conflict(sentence()) }
}
