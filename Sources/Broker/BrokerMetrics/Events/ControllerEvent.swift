/// Events of the active controller, and broker events about the controller.
public enum ControllerEvent: Sendable {
    case brokerFenced(Int32, reason: String)
    case heartbeatRefused(reason: String)
    case registrationReplaced(Int32)
    /// - Parameter what: a description of the data that could not be written.
    case metadataNotWritten(what: String, reason: String)
    case snapshotNotWritten(reason: String)
    case internalTopicGrown(String)

    var words: EventWords {
        switch self {
        case .brokerFenced(let broker, let reason):
            EventWords(
                "broker-fenced", .controller, .warn,
                "broker \(broker) is fenced, others lead its partitions: \(reason)",
                [("broker", "\(broker)"), ("reason", reason)])
        case .heartbeatRefused(let reason):
            EventWords(
                "heartbeat-refused", .controller, .warn,
                "the controller refuses this broker's heartbeats: \(reason)", [("reason", reason)])
        case .registrationReplaced(let broker):
            EventWords(
                "registration-replaced", .controller, .warn,
                "another process has registered as broker \(broker): this one leads nothing until "
                    + "the other has been silent for broker.session.timeout.ms, and ends if it "
                    + "lives on. Give each node a node.id of its own",
                [("broker", "\(broker)")])
        case .metadataNotWritten(let what, let reason):
            EventWords(
                "metadata-not-written", .controller, .error,
                "the metadata log did not take \(what): \(reason)",
                [("what", what), ("reason", reason)])
        case .snapshotNotWritten(let reason):
            EventWords(
                "snapshot-not-written", .controller, .warn,
                "no metadata snapshot could be written, trying again in a minute; until then the "
                    + "metadata log grows: \(reason)", [("reason", reason)])
        case .internalTopicGrown(let topic):
            EventWords(
                "internal-topic-grown", .controller, .info,
                "\(topic) gets more replicas: brokers have joined since it was made",
                [("topic", topic)])
        }
    }
}

/// Events about a broker's configuration.
public enum ConfigEvent: Sendable {
    /// These dynamic configs are stored, but this node does not apply them.
    case notInForce([String])

    var words: EventWords {
        switch self {
        case .notInForce(let names):
            EventWords(
                "configs-not-in-force", .config, .warn,
                "dynamic broker configs that are not in force on this node: "
                    + "\(names.joined(separator: ", ")). Set them in its configuration file if it "
                    + "needs them, and take them out with martlet configs --alter --delete-config",
                [("configs", names.joined(separator: ", "))])
        }
    }
}
