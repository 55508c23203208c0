/// Events about a node's capacity: its limits, and the long steps of its threads.
public enum LimitEvent: Sendable {
    /// A limit was reached.
    ///
    /// - Parameters:
    ///   - key: the config. It must not contain text from a client, because each key has its own
    ///     rate limit.
    ///   - effect: the consequence, as a clause.
    case reached(key: String, value: Int, effect: String)
    /// A thread has spent `ms` of CPU time on one step.
    ///
    /// - Parameters:
    ///   - request: the name of an API, or of a kind of internal work.
    ///   - isStall: whether the step was long enough to be reported as a fault.
    case longStep(thread: String, request: String, client: ClientName?, ms: Int64, isStall: Bool)

    var message: EventMessage {
        switch self {
        case .reached(let key, let value, let effect):
            var message = EventMessage(
                "limit-reached", .config, .warn, "the limit \(key)=\(value) was reached: \(effect)",
                [("limit", key), ("value", "\(value)")])
            message.scope = key
            message.linesPerMinute = 1
            return message
        case .longStep(let thread, let request, let client, let ms, let isStall):
            var message = EventMessage(
                isStall ? "thread-stalled" : "long-step", .root, isStall ? .warn : .info,
                "thread \(thread) spent \(ms) ms of CPU time on \(request)"
                    + (client.map { " from \($0)" } ?? "") + ", which delayed its other work",
                [("thread", thread), ("request", request), ("ms", "\(ms)")])
            if let client {
                message.fields += [("principal", client.principal), ("clientId", client.clientID)]
            }
            message.scope = request
            message.linesPerMinute = 6
            return message
        }
    }
}
