import KafkaWire

/// A fetch session in which a follower is at the log end, and whose further requests are not
/// reported to the replica.
struct QuietSession {
    let broker: BrokerID
    /// The ticket under which the session waits for an append.
    let ticket: WaitTicket
}

/// The leader's lag accounting while nothing is appended. Neither fetches nor lag checks visit such
/// a partition (ADR 48). Times are monotonic milliseconds.
extension PartitionReplica {
    /// Treats a quiet follower as caught up until `endQuiet`, which the caller must call when
    /// `ticket` is woken or cancelled.
    package func startQuiet(of broker: BrokerID, ticket: WaitTicket) {
        guard !quietSessions.contains(where: { $0.ticket == ticket }) else { return }
        quietSessions.append(QuietSession(broker: broker, ticket: ticket))
    }

    /// Records the fetches that were not reported since `startQuiet`.
    ///
    /// - Parameters:
    ///   - lastFetch: When the session's last request arrived. The follower's lag counts from then,
    ///     because it may have hung since.
    ///   - now: When the quiet period ended. The follower's next fetch proves that it was caught up
    ///     until then.
    package func endQuiet(ticket: WaitTicket, lastFetch: Int64, now: Int64) {
        guard let position = quietSessions.firstIndex(where: { $0.ticket == ticket }) else {
            return
        }
        let broker = quietSessions.remove(at: position).broker
        guard inSync.contains(broker),
            let index = followers.firstIndex(where: { $0.broker == broker })
        else { return }
        followers[index].wasCaughtUp(at: lastFetch, until: now)
    }

    /// Handles a fetch that is reported before the follower's quiet period has ended.
    func interruptQuiet(ofFollowerAt index: Int, by fetch: FollowerFetch, now: Int64) {
        guard hasQuietSession(fetch.broker) else { return }
        if fetch.offset == followers[index].logEndOffset, inSync.contains(fetch.broker) {
            followers[index].wasCaughtUp(at: now, until: now)
        } else {
            quietSessions.removeAll { $0.broker == fetch.broker }
        }
    }

    /// Returns whether the follower is quiet, or its session has yet to handle the append that
    /// ended the quiet period.
    func hasQuietSession(_ broker: BrokerID) -> Bool {
        quietSessions.contains { $0.broker == broker }
    }

    /// Returns the time after which `checkFollowers` must run again, or `nil` if no follower can
    /// become late before the next append. Wakes `ticket` at that append, and whenever else a check
    /// may be needed sooner.
    package func awaitLagCheck(ticket: WaitTicket, now: Int64, maxLagMs: Int64) -> Int64? {
        if let earlier = waiters.lagCheck { waiters.replicas.remove(earlier) }
        waiters.lagCheck = ticket
        guard leaderEpoch != nil else { return nil }
        let end = log.logEndOffset
        // A lost proposal, a joiner's eligibility and `min.insync.replicas` change without a wake.
        if inSync.pending != nil || followers.contains(where: \.isJoining)
            || (lacksReplicas && highWatermark < end)
        {
            return now
        }
        let members = followers.filter { inSync.contains($0.broker) }
        guard members.contains(where: { $0.logEndOffset != end }) else {
            waiters.replicas.insert(ticket)
            return nil
        }
        // A follower has not fetched yet. The next append starts the wait for it (ADR 58).
        if highWatermark == end { waiters.replicas.insert(ticket) }
        return members.map { ($0.lastCaughtUp ?? now).saturatingSum(maxLagMs) }.min()
    }
}
