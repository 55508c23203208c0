import KafkaProtocol

/// Why a consumer leaves its group.
enum Departure {
    case closing
    case unsubscribing
    /// It has subscribed again before `unsubscribe` had finished.
    case rejoining
    /// The reader has exceeded `max.poll.interval.ms`. The consumer joins again once it reads.
    case stalled
}

/// Leaves the group, for good or until the consumer is used again.
extension ConsumerCore {
    /// Stops fetching, commits if auto-commit is enabled, revokes all partitions and leaves the
    /// group. The I/O layer closes the connections after the `left` output.
    public mutating func leave(now: ClientInstant) {
        if sessionsEnd == nil { endFetching(now) }
        guard let group, group.departure != .closing else { return }
        self.group?.departure = .closing
        self.group?.retryAt = nil
        // A subscribed consumer commits in `finishRebalance`, after its rebalance handler has run.
        if group.settings.commitsAutomatically, group.subscription == nil { commitPositions(now) }
    }

    /// Whether no more requests to the group coordinator are needed.
    public var hasLeft: Bool {
        guard let group, group.subscription != nil || !group.member.commits.isEmpty else {
            return true
        }
        guard group.member.commits.isEmpty else { return false }
        return group.member.hasEnded || !group.member.mayBeKnown
    }

    /// Revokes all partitions, commits if auto-commit is enabled, leaves the group and ends the
    /// subscription. The result is a `committed` output.
    package mutating func unsubscribe(waiter: UInt64) {
        guard !isClosed, group?.departure != .closing else {
            return outputs.append(.committed(waiter, .closed))
        }
        guard group?.subscription != nil else {
            replaceAssignment([])
            return outputs.append(.committed(waiter, nil))
        }
        group?.departure = .unsubscribing
        group?.retryAt = nil
        group?.departureWaiters.append(waiter)
    }

    /// Whether the next request for a record makes the consumer join its group again.
    package var hasLeftForStall: Bool { group?.departure == .stalled }

    /// When a member leaves, unless its reader requests a record first.
    var pollDeadline: ClientInstant? {
        guard supervisesReader, let group, group.subscription != nil, group.departure == nil,
            let interval = group.settings.maxPollInterval
        else { return nil }
        return group.lastRead.map { $0 + interval }
    }

    /// Leaves the group if the reader has exceeded `max.poll.interval.ms`.
    mutating func superviseReader(_ now: ClientInstant) {
        if exchange(&hasRead, with: false) || idleness.isWaiting {
            group?.lastRead = now
            if group?.departure == .stalled { group?.departure = .rejoining }
        }
        guard let deadline = pollDeadline, deadline <= now, let group, !group.member.hasEnded
        else { return }
        warnings.append(
            "leaving group \(group.settings.id), because the application has requested no record "
                + "for max.poll.interval.ms (\(group.settings.rebalanceTimeout)). Process records "
                + "faster, or raise it")
        if group.settings.commitsAutomatically { commitPositions(now) }
        lose(order)
        self.group?.revocation = nil
        self.group?.released = [:]
        self.group?.departure = .stalled
    }

    /// Leaves the group, and then prepares a new membership unless the consumer is closing.
    mutating func advanceDeparture(_ now: ClientInstant) {
        guard let departure = group?.departure, group?.subscription != nil else { return }
        if group?.member.hasEnded == false { leaveGroup(now) }
        guard departure == .unsubscribing || departure == .rejoining, let old = group,
            old.member.hasEnded
        else { return }
        // The next membership must not receive a response to this one.
        if let broker = old.member.coordinator.broker,
            network.inFlightCount(.coordinator(broker)) > 0
        {
            return
        }
        group?.step()
        group?.member.memberID = ""
        group?.shares = ClassicGenerationState()
        group?.departure = nil
        group?.failure = nil
        endDepartureWaits(nil)
        guard departure == .unsubscribing else { return }
        group?.subscription = nil
        network.refresh.wantsAll = false
        followTopics()
    }

    /// Completes the calls of `unsubscribe`.
    mutating func endDepartureWaits(_ error: ClientError?) {
        for waiter in group?.departureWaiters ?? [] { outputs.append(.committed(waiter, error)) }
        group?.departureWaiters = []
    }

    /// Leaves the group once all partitions are revoked and all commits have completed.
    private mutating func leaveGroup(_ now: ClientInstant) {
        guard let group, group.revocation == nil else { return }
        guard order.isEmpty else { return revoke(order) }
        guard group.member.commits.isEmpty else { return }
        switch group.settings.groupProtocol {
        case .classic: self.group?.member.leave(&network, now)
        case .consumer:
            self.group?.member.leave(with: ConsumerGroupHeartbeatRequest(), &network, now)
        }
    }
}
