import KafkaWire

/// The purpose of an outgoing request, which determines how its response is handled.
enum RequestPurpose: Equatable {
    case vote(BrokerID, isPreVote: Bool)
    case beginQuorumEpoch(BrokerID)
    case endQuorumEpoch(BrokerID)
    /// A fetch of new records or, with a check, of records to compare.
    case fetch(HistoryCheck?)
    /// A fetch from another voter, only to find out whether the leader has been replaced.
    case leaderCheck
    case fetchSnapshot
    case apiVersions(MemberKey)
    case addVoter
    case removeVoter
    case updateVoter
}

/// The requests in flight, at most one per endpoint and lane, and the backoff after each failure.
///
/// A role change clears all of it, and responses to cleared requests are ignored.
struct OutgoingRequests {
    struct Target: Hashable {
        var endpoint: QuorumEndpoint
        var lane: QuorumLane
    }
    struct Pending {
        var purpose: RequestPurpose
        var target: Target
        var node: BrokerID
    }

    private var nextID: UInt64 = 1
    private var pending: [UInt64: Pending] = [:]
    private var busy: Set<Target> = []
    private var pauses: [QuorumEndpoint: QuorumInstant] = [:]

    func isReady(_ target: Target, now: QuorumInstant) -> Bool {
        !busy.contains(target) && !isPausing(target.endpoint, now: now)
    }
    func isPausing(_ endpoint: QuorumEndpoint, now: QuorumInstant) -> Bool {
        pauses[endpoint].map { $0 > now } ?? false
    }
    func isBusy(_ lane: QuorumLane) -> Bool { busy.contains { $0.lane == lane } }

    /// Registers a request and returns its id.
    mutating func begin(_ purpose: RequestPurpose, _ target: Target, _ node: BrokerID) -> UInt64 {
        let id = nextID
        nextID += 1
        pending[id] = Pending(purpose: purpose, target: target, node: node)
        busy.insert(target)
        return id
    }

    /// Removes and returns the request `id`, or returns `nil` if it is no longer awaited.
    mutating func end(_ id: UInt64) -> Pending? {
        guard let ended = pending.removeValue(forKey: id) else { return nil }
        busy.remove(ended.target)
        return ended
    }

    mutating func pause(_ endpoint: QuorumEndpoint, until: QuorumInstant) {
        pauses[endpoint] = until
    }

    /// Stops waiting for the requests on `lane`.
    mutating func forget(_ lane: QuorumLane) {
        pending = pending.filter { $0.value.target.lane != lane }
        busy = busy.filter { $0.lane != lane }
    }

    mutating func forgetAll() {
        pending = [:]
        busy = []
        pauses = [:]
    }

    /// Returns the time at which the next backoff ends.
    func nextPauseEnd(after now: QuorumInstant) -> QuorumInstant? {
        pauses.values.lazy.filter { $0 > now }.min()
    }
}
