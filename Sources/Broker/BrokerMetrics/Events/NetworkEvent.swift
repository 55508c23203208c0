/// Events about faults of the network between nodes, or between a node and its clients.
public enum NetworkEvent: Sendable {
    /// The active controller does not fence these unresponsive brokers yet.
    case fencingDeferred([Int32], reason: String)
    /// This broker has learned from `witness` that it is fenced and its metadata is outdated.
    case isolated(witness: Int32, offset: Int64, witnessOffset: Int64)
    case isolationEnded
    /// This leader reaches no other node, and rejects clients for `ms`.
    case cutOff(ms: Int64)
    /// The address of `node` led to another node or cluster.
    case misrouted(node: Int32, address: String)
    /// Connections to another node have failed for `seconds`. A negative `node` is unknown.
    case peerUnreachable(node: Int32, address: String, reason: String, seconds: Int64)
    /// A node that was reported as unreachable has responded.
    case peerReachable(address: String)
    /// Connections wait for memory behind a slow one.
    case slowSenders(waiting: Int)

    var message: EventMessage {
        switch self {
        case .fencingDeferred(let ids, let reason):
            let brokers = ids.map { "\($0)" }.joined(separator: ",")
            return EventMessage(
                "fencing-deferred", .controller, .warn,
                "deferring the fencing of unresponsive brokers \(brokers), because \(reason). "
                    + "Check their load, and the network between them and the controller",
                [("brokers", brokers), ("reason", reason)])
        case .isolated(let witness, let offset, let witnessOffset):
            return EventMessage(
                "broker-isolated", .controller, .warn,
                "closing client connections: this broker is fenced, and its metadata ends at "
                    + "offset \(offset) while broker \(witness) is at \(witnessOffset). Check the "
                    + "network between this node and the active controller",
                [("offset", "\(offset)"), ("broker", "\(witness)")])
        case .cutOff(let ms):
            return EventMessage(
                "broker-cut-off", .controller, .warn,
                "closing client connections for \(ms) ms, so that clients look for new leaders: "
                    + "this broker reaches no other node, and writes wait for its followers. "
                    + "Check its network", [("ms", "\(ms)")])
        case .isolationEnded:
            return EventMessage(
                "broker-isolation-ended", .controller, .info,
                "serving clients again, because this broker's metadata has caught up")
        case .misrouted(let node, let address):
            var message = EventMessage(
                "peer-misrouted", .connections, .warn,
                "the process at \(address) is not node \(node) of this cluster; reconnecting. If "
                    + "this persists, check DNS, advertised.listeners, controller.quorum.voters "
                    + "and the cluster id in meta.properties",
                [("node", "\(node)"), ("address", address)])
            message.linesPerMinute = 6
            return message
        case .peerUnreachable(let node, let address, let reason, let seconds):
            let peer = node < 0 ? "the node" : "node \(node)"
            return EventMessage(
                "peer-unreachable", .connections, .warn,
                "connections to \(peer) at \(address) have failed for \(seconds) s: \(reason). "
                    + "If it is running, check the address, and both nodes' TLS and SASL settings",
                [("address", address), ("reason", reason)])
        case .peerReachable(let address):
            return EventMessage(
                "peer-reachable", .connections, .info, "the node at \(address) responds again",
                [("address", address)])
        case .slowSenders(let waiting):
            return EventMessage(
                "slow-senders", .connections, .warn,
                "martlet.memory.max is exhausted, and \(waiting) connections with large requests "
                    + "wait behind a slow one. Raise the limit, or lower max.request.size on "
                    + "clients with slow links",
                [("connections", "\(waiting)")])
        }
    }
}
