/// Events about the configuration of a node's remote stores, and the connections to them.
public enum StoreEvent: Sendable {
    /// A setting of tiered storage has no effect. The text names it and the alternative.
    case configured(String)
    case opened(String)
    case unreachableAtStart(String, reason: String)
    case credentialsNotRenewed(String)
    case verifyingAdoption(replicas: Int)
    /// A replica that Apache Kafka tiered is adopted without its oldest records.
    case adoptedInPart(String)
    /// A topic was created untiered although `martlet.remote.new.topics` is set.
    case topicNotTiered(String, reason: String)

    var message: EventMessage {
        switch self {
        case .configured(let warning):
            EventMessage("store-setting-ignored", .config, .warn, warning)
        case .opened(let location):
            EventMessage(
                "store-opened", .storage, .info, "using the remote store \(location)",
                [("store", location)])
        case .unreachableAtStart(let location, let reason):
            EventMessage(
                "store-unreachable-at-start", .storage, .warn,
                "the remote store \(location) is unreachable: \(reason); the node starts, keeps "
                    + "its local segments and retries",
                [("store", location), ("reason", reason)])
        case .verifyingAdoption(let replicas):
            EventMessage(
                "store-verifying-adoption", .storage, .info,
                "verifying the remote segments of \(replicas) replicas that Apache Kafka tiered",
                [("replicas", "\(replicas)")])
        case .adoptedInPart(let warning):
            EventMessage("store-adopted-in-part", .storage, .warn, warning)
        case .topicNotTiered(let topic, let reason):
            EventMessage(
                "topic-not-tiered", .config, .warn,
                "created the topic \(topic) without tiered storage despite "
                    + "martlet.remote.new.topics; set remote.storage.enable=true on it to tier it. "
                    + reason,
                [("topic", topic), ("reason", reason)])
        case .credentialsNotRenewed(let warning):
            EventMessage("store-credentials-not-renewed", .storage, .warn, warning)
        }
    }
}
