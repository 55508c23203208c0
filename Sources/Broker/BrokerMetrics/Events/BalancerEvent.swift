/// Events of the balancer.
public enum BalancerEvent: Sendable {
    /// Moves start or are cancelled.
    case progress(String)
    /// The balancer is blocked, or cannot meet a goal.
    case problem(String)

    var message: EventMessage {
        switch self {
        case .progress(let text):
            EventMessage("balancer-progress", .replication, .info, "balancer: \(text)", [])
        case .problem(let text):
            EventMessage("balancer-problem", .replication, .warn, "balancer: \(text)", [])
        }
    }
}
