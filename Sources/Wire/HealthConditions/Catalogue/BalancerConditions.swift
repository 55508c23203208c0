extension Condition {
    /// The conditions of the balancer (ADR 95). Its moves are not among them.
    static let balancer: [Condition] = [
        Condition(
            "balancer-blocked", .warning, "a balancer that is blocked by an outage or a conflict",
            effect: "it starts no move, so brokers are not replaced, drained or balanced",
            remedy: "remove the cause that martlet rebalance status names",
            manual: "operations/balancer.md#when-it-waits", .advice),
        Condition(
            "balancer-problem", .warning, "a goal that the balancer cannot meet",
            effect: "the affected replicas stay on their brokers, or their moves do not complete",
            remedy: "remove the cause that martlet rebalance status names",
            manual: "operations/balancer.md#status", .advice),
        Condition(
            "balancer-paused", .warning, "a balancer that is paused",
            effect: "brokers are not replaced, drained or balanced",
            remedy: "resume it once the reason for the pause has passed",
            manual: "operations/balancer.md#pausing", .advice),
        Condition(
            "balancer-advice", .warning,
            "moves that the balancer proposes while `martlet.balance` is `advise`",
            effect: "the partitions stay where they are",
            remedy: "review the moves with martlet rebalance status, and set martlet.balance=on "
                + "to start them",
            manual: "operations/balancer.md#status", .advice),
        Condition(
            "marked-broker", .warning,
            "a broker that is marked for removal while the balancer is not on",
            effect: "it receives no replicas of new partitions, but is not drained",
            remedy: "set martlet.balance=on to drain it, or remove it from "
                + "martlet.balance.remove.brokers",
            manual: "operations/balancer.md#removing-brokers", .advice),
    ]
}
