/// Events of the active controller, and broker events about the controller.
public enum ControllerEvent: Sendable {
    case brokerFenced(Int32, reason: String)
    case heartbeatRefused(reason: String)
    /// A request from this node to the active controller got no response, or was rejected.
    case requestFailed(api: String, reason: String)
    case registrationReplaced(Int32)
    /// - Parameter what: a description of the data that could not be written.
    case metadataNotWritten(what: String, reason: String)
    case snapshotNotWritten(reason: String)
    case internalTopicGrown(String)
    /// `leader` was elected for these partitions although it was neither in sync nor eligible.
    case uncleanElection(partitions: [String], leader: Int32, replicas: [Int32])
    /// A comparison of logs proved that `leader` has all committed records of these partitions.
    case logsCompared(partitions: [String], leader: Int32)
    /// These partitions have no leader until `replicas` return or, if there are none, until an
    /// operator elects one.
    case electionWaiting(partitions: [String], replicas: [Int32])

    var message: EventMessage {
        switch self {
        case .brokerFenced(let broker, let reason):
            EventMessage(
                "broker-fenced", .controller, .warn,
                "fenced broker \(broker) and moved leadership of its partitions: \(reason)",
                [("broker", "\(broker)"), ("reason", reason)])
        case .heartbeatRefused(let reason):
            // NOT_CONTROLLER is routine while the quorum elects a leader.
            EventMessage(
                "heartbeat-refused", .controller, reason == "NOT_CONTROLLER" ? .info : .warn,
                "the controller rejected this broker's heartbeat: \(reason)", [("reason", reason)])
        case .requestFailed(let api, let reason):
            // Such failures are routine while the quorum elects a leader.
            EventMessage(
                "controller-request-failed", .controller, .info,
                "the \(api) request to the active controller failed: \(reason)",
                [("api", api), ("reason", reason)])
        case .registrationReplaced(let broker):
            EventMessage(
                "registration-replaced", .controller, .warn,
                "another process has registered as broker \(broker). This process leads no "
                    + "partitions; it registers again if the other sends no heartbeat for "
                    + "broker.session.timeout.ms, and exits otherwise. Give each node a unique "
                    + "node.id",
                [("broker", "\(broker)")])
        case .metadataNotWritten(let what, let reason):
            EventMessage(
                "metadata-not-written", .controller, .error,
                "cannot append \(what) to the metadata log: \(reason)",
                [("what", what), ("reason", reason)])
        case .snapshotNotWritten(let reason):
            EventMessage(
                "snapshot-not-written", .controller, .warn,
                "cannot write a metadata snapshot; retrying in a minute, and the metadata log "
                    + "grows until then: \(reason)", [("reason", reason)])
        case .internalTopicGrown(let topic):
            EventMessage(
                "internal-topic-grown", .controller, .info,
                "increasing the replication factor of \(topic), because brokers have joined "
                    + "since it was created",
                [("topic", topic)])
        case .uncleanElection(let partitions, let leader, let replicas):
            Self.election(of: leader, among: replicas, partitions.joined(separator: ", "))
        case .logsCompared(let partitions, let leader): Self.compared(Self.list(partitions), leader)
        case .electionWaiting(let partitions, let replicas):
            Self.waiting(Self.list(partitions), for: replicas)
        }
    }

    private static func list(_ partitions: [String]) -> String {
        let named = partitions.prefix(20)
        let rest = partitions.count - named.count
        return named.joined(separator: ", ") + (rest > 0 ? " and \(rest) more" : "")
    }

    private static func compared(_ partitions: String, _ leader: Int32) -> EventMessage {
        EventMessage(
            "logs-compared", .controller, .info,
            "compared the logs of \(partitions): broker \(leader) has all committed records and "
                + "now leads", [("partitions", partitions), ("leader", "\(leader)")])
    }

    private static func waiting(_ partitions: String, for replicas: [Int32]) -> EventMessage {
        let brokers = replicas.map { "\($0)" }.joined(separator: ",")
        let remedy =
            replicas.isEmpty
            ? "All replicas are online. Restore the lost files"
            : "Bring the replicas on brokers \(brokers) online (martlet scrub status names any log "
                + "that a running broker withholds)"
        return EventMessage(
            "election-waiting", .controller, .warn,
            "cannot elect a leader for \(partitions): no online replica is proven to have all "
                + "committed records. \(remedy), or accept a possible loss with martlet "
                + "leader-election --election-type UNCLEAN, which elects the most complete log",
            [("partitions", partitions), ("replicas", brokers)])
    }

    private static func election(
        of leader: Int32, among replicas: [Int32], _ partitions: String
    ) -> EventMessage {
        let brokers = replicas.map { "\($0)" }.joined(separator: ",")
        // An only replica is elected this way after every crash, and no other has more records.
        let isOnly = replicas.count == 1
        let effect =
            isOnly
            ? "It has the only replica"
            : "It may lack committed records, which the other replicas then set aside: run "
                + "martlet set-aside list on them"
        return EventMessage(
            "unclean-election", .controller, isOnly ? .info : .warn,
            "unclean leader election: broker \(leader) now leads \(partitions) (replicas "
                + "\(brokers)). \(effect)",
            [("partitions", partitions), ("leader", "\(leader)"), ("replicas", brokers)]
        ).unlimited
    }
}

/// Events about a broker's configuration.
public enum ConfigEvent: Sendable {
    /// These dynamic configs are stored, but this node does not apply them.
    case notApplied([String])
    /// These static configs are valid, and cannot change records, offsets or access.
    case irrelevant([String])
    /// A dynamic `min.insync.replicas` overrides the one in this node's file.
    case minISROverridden(configured: Int64, inEffect: Int64)
    /// A dynamic config has added a listener.
    case listenerAdded(String, address: String)
    case listenerRemoved(String)

    var message: EventMessage {
        switch self {
        case .irrelevant(let names):
            EventMessage(
                "configs-irrelevant", .config, .info,
                "these config keys have no effect in Martlet and can be removed: "
                    + names.joined(separator: ", "),
                [("configs", names.joined(separator: ", "))])
        case .minISROverridden(let configured, let inEffect):
            EventMessage(
                "min-isr-overridden", .config, .warn,
                "min.insync.replicas=\(configured) in this node's configuration has no effect, "
                    + "because the cluster stores the dynamic value \(inEffect). To change that, "
                    + "run martlet configs --alter --entity-type brokers --entity-default "
                    + "--add-config min.insync.replicas=\(configured)",
                [("configured", "\(configured)"), ("value", "\(inEffect)")])
        case .listenerAdded(let name, let address):
            EventMessage(
                "listener-added", .config, .info, "opened the listener \(name) on \(address)",
                [("listener", name), ("address", address)])
        case .listenerRemoved(let name):
            EventMessage(
                "listener-removed", .config, .info,
                "closed the listener \(name) and its connections",
                [("listener", name)])
        case .notApplied(let names):
            EventMessage(
                "configs-not-in-force", .config, .warn,
                "this node does not apply these dynamic broker configs: "
                    + "\(names.joined(separator: ", ")). Set them in its configuration file if "
                    + "they are needed, and remove them with martlet configs --alter "
                    + "--delete-config",
                [("configs", names.joined(separator: ", "))])
        }
    }
}
