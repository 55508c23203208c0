/// Limits the number of requests in flight. The limit is halved when the store reports overload,
/// and grows again while requests succeed.
package struct RequestWindow: Sendable {
    /// How a request ended.
    package enum Outcome: Sendable {
        case served
        /// The store responded with status 503 or 429.
        case throttled
        /// There was no response, so the store's load is unknown.
        case failed
    }

    /// The limit never falls below this, so that one long transfer cannot block all others.
    package static let minLimit = 2
    /// The number of served requests after which the limit grows by one.
    package static let requestsPerIncrease = 4

    /// The current maximum number of requests in flight.
    package private(set) var limit: Int
    private let maxLimit: Int
    private var inFlight = 0
    private var served = 0
    /// Counts the decreases. The requests that started before one cannot cause another.
    private var round = 0

    package init(maxLimit: Int) {
        limit = maxLimit
        self.maxLimit = maxLimit
    }

    /// Starts a request and returns the value to pass to `end`, or `nil` if it must wait.
    package mutating func start() -> Int? {
        guard inFlight < limit else { return nil }
        inFlight += 1
        return round
    }

    /// Ends a request.
    package mutating func end(_ started: Int, _ outcome: Outcome) {
        if outcome == .throttled, started == round {
            limit = max(Self.minLimit, min(limit, inFlight) / 2)
            round += 1
            served = 0
        } else if outcome == .served {
            served += 1
            if served == Self.requestsPerIncrease {
                limit = min(maxLimit, limit + 1)
                served = 0
            }
        }
        inFlight -= 1
    }
}
