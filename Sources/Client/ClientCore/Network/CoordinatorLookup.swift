import KafkaProtocol
import KafkaWire

/// The type of a coordinator: `KeyType` in FindCoordinator.
enum CoordinatorKind: Int8, Sendable {
    case group = 0
    case transaction = 1
}

/// Discovers and caches the coordinator of a group or a transactional id.
struct CoordinatorLookup: Sendable {
    let key: String
    let kind: CoordinatorKind
    private(set) var broker: BrokerID?
    /// Whether a FindCoordinator request is in flight.
    private(set) var isFinding = false
    private var failures = 0
    /// The end of the backoff before the next FindCoordinator request.
    private(set) var notBefore: ClientInstant?

    init(_ key: String, _ kind: CoordinatorKind) {
        self.key = key
        self.kind = kind
    }

    /// Clears a coordinator that has moved or is unreachable, so that it is discovered again.
    mutating func forget() { broker = nil }

    /// Returns the coordinator if it is ready for a request. Otherwise starts discovering it or
    /// connecting to it. The FindCoordinator completion carries `tag` and must be passed to `take`.
    mutating func ready<Tag>(
        _ network: inout Network<Tag>, _ tag: Tag, now: ClientInstant
    ) -> NodeKey? {
        if let broker {
            let key = NodeKey.coordinator(broker)
            if network.isReady(key, now: now) { return key }
            if network.isFailing(key) { forget() }
            return nil
        }
        guard !isFinding, notBefore.map({ $0 <= now }) ?? true,
            let node = network.anyReady(now: now),
            let version = network.version(of: .findCoordinator, node)
        else { return nil }
        let request =
            version >= 4
            ? FindCoordinatorRequest(keyType: kind.rawValue, coordinatorKeys: [key])
            : FindCoordinatorRequest(key: key, keyType: kind.rawValue)
        isFinding = true
        network.send(request, version: version, to: node, tag, now: now)
        return nil
    }

    /// Handles a FindCoordinator response. A retriable error is retried with backoff.
    ///
    /// - Throws: a non-retriable error.
    mutating func take<Tag>(
        _ completion: Completion<Tag>, _ network: inout Network<Tag>, now: ClientInstant
    ) throws(ClientError) {
        isFinding = false
        do throws(ClientError) {
            let found = try Self.place(
                try network.answer(completion, FindCoordinatorRequest.self, now),
                version: completion.version)
            network.learnCoordinator(found.id, at: found.address, now: now)
            broker = found.id
            failures = 0
            notBefore = nil
        } catch {
            guard error.isRetriable else { throw error }
            failures += 1
            notBefore = now + network.retryPause(failures)
        }
    }

    private static func place(
        _ answer: FindCoordinatorResponse, version: Int16
    ) throws(ClientError) -> (id: BrokerID, address: BrokerAddress) {
        try ClientError.check(answer.errorCode, answer.errorMessage)
        var found = (node: answer.nodeID, host: answer.host, port: answer.port)
        if version >= 4 {
            guard let one = answer.coordinators.first else {
                throw .malformedResponse("the FindCoordinator response contains no coordinator")
            }
            try ClientError.check(one.errorCode, one.errorMessage)
            found = (one.nodeID, one.host, one.port)
        }
        guard let port = UInt16(exactly: found.port), port > 0, found.node >= 0 else {
            throw .broker(.coordinatorNotAvailable, message: nil)
        }
        return (BrokerID(found.node), BrokerAddress(host: found.host, port: port))
    }
}

extension Network {
    /// Returns the retry backoff after `failures` consecutive failures.
    mutating func retryPause(_ failures: Int) -> Duration {
        NetworkSettings.backoff(
            settings.retryBackoff, settings.retryBackoffMax, failures: failures, using: &random)
    }
}

extension ClientError {
    /// Whether the coordinator has moved or is unreachable.
    var losesCoordinator: Bool {
        switch kafkaError {
        case .notCoordinator, .coordinatorNotAvailable: return true
        default: if case .disconnected = self { return true } else { return false }
        }
    }
}
