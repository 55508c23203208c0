/// One owner's in-flight requests to other nodes, and the callbacks for their outcomes.
package struct PeerCalls<Continuation> {
    private var nextID: UInt64 = 1
    private var waiting: [UInt64: Continuation] = [:]

    package init() {}

    /// Registers `then` as the callback of a new request and returns the request's id.
    package mutating func add(_ then: Continuation) -> UInt64 {
        defer { nextID += 1 }
        waiting[nextID] = then
        return nextID
    }

    /// Removes and returns a request's callback.
    package mutating func take(_ id: UInt64) -> Continuation? { waiting.removeValue(forKey: id) }
}
