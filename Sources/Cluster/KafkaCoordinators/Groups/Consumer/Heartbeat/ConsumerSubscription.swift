import KafkaProtocol
import KafkaText
import KafkaWire

/// Applies a heartbeat's subscription changes to the member and the group.
extension GroupMachine {
    /// The effect of a request on a member's subscription.
    struct SubscriptionChange {
        /// Whether the subscribed names or pattern changed.
        var hasChanged: Bool
        /// Whether the change requires a new assignment.
        var mustBump: Bool
    }

    /// The minimum interval between refreshes of a group's patterns.
    private static let patternRefreshIntervalMs: Int64 = 10_000

    /// Updates a member from a heartbeat request.
    func update(
        _ before: ConsumerGroupMember, _ request: ConsumerGroupHeartbeatRequest,
        from client: GroupClient, in draft: inout ConsumerGroupDraft, now: ClockReading
    ) throws(GroupError) -> SubscriptionChange {
        var member = before
        member.update(from: request, client)
        member.details.assignor = request.serverAssignor ?? before.details.assignor
        if let names = request.subscribedTopicNames {
            member.details.topicNames = ConsumerMemberDetails.normalized(names)
        }
        member.details.topicRegex = request.subscribedTopicRegex ?? before.details.topicRegex
        member.details.classic = nil
        return try update(before, to: member, from: client, in: &draft, now: now)
    }

    /// Writes a member's changed metadata, and matches the group's regex subscriptions against the
    /// topics again if needed.
    func update(
        _ before: ConsumerGroupMember, to member: ConsumerGroupMember, from client: GroupClient,
        in draft: inout ConsumerGroupDraft, now: ClockReading
    ) throws(GroupError) -> SubscriptionChange {
        let haveNamesChanged = !member.details.topicNames.hasSameBytes(
            as: before.details.topicNames)
        var change = SubscriptionChange(hasChanged: haveNamesChanged, mustBump: haveNamesChanged)
        let isKnown = draft.state.members[member.id] != nil
        let protocols = member.details.classicProtocolNames
        if member != before || !isKnown
            || !protocols.hasSameBytes(as: before.details.classicProtocolNames)
        {
            draft.write(member.metadataRecord(of: draft.groupID))
        }
        if !member.details.topicRegex.hasSameBytes(as: before.details.topicRegex) {
            change.hasChanged = true
            if !before.details.topicRegex.isEmpty,
                draft.state.details.patternMembers[before.details.topicRegex] == nil
            {
                draft.write(draft.state.patternRecord(before.details.topicRegex, nil))
            }
            if member.details.topicRegex.isEmpty
                || draft.state.details.patterns[member.details.topicRegex] != nil
            {
                change.mustBump = true
            } else {
                let pattern = try compile(member.details.topicRegex)
                if resolve(
                    [(member.details.topicRegex, pattern)], for: client, in: &draft, now: now)
                {
                    change.mustBump = true
                }
            }
        }
        if refreshPatterns(of: &draft, for: client, now: now) { change.mustBump = true }
        return change
    }

    // MARK: Patterns

    private func compile(_ text: String) throws(GroupError) -> TopicPattern {
        do throws(TopicPatternError) {
            return try TopicPattern(text)
        } catch {
            throw GroupError(
                .invalidRegularExpression,
                "SubscribedTopicRegex `\(text)` is not a valid regular expression: "
                    + "\(error.reason).")
        }
    }

    /// Matches all of the group's regex subscriptions against the topics again if topics were
    /// created or the refresh interval has passed. Returns whether any set of matches changed.
    private func refreshPatterns(
        of draft: inout ConsumerGroupDraft, for client: GroupClient, now: ClockReading
    ) -> Bool {
        guard arePatternsStale(in: draft.state, now: now) else { return false }
        // A pattern that an earlier version accepted but that no longer parses matches nothing.
        let patterns = draft.state.details.patternMembers.keys.sortedByBytes().map {
            ($0, try? TopicPattern($0))
        }
        return resolve(patterns, for: client, in: &draft, now: now)
    }

    /// Returns whether a subscribed regex has no stored list of matching topics, or the stored
    /// lists are out of date.
    private func arePatternsStale(in state: ConsumerGroupState, now: ClockReading) -> Bool {
        // A regex can lack its list of matching topics, because Martlet 0.1.0 stored one list for
        // all Unicode-equivalent regexes.
        if state.details.patternMembers.contains(where: { state.details.patterns[$0.key] == nil }) {
            return true
        }
        let known = state.details.patterns.values
        guard !state.details.patternMembers.isEmpty,
            let last = known.map(\.timestamp).max(), let version = known.map(\.version).min(),
            now.wallMs > last.saturatingSum(Self.patternRefreshIntervalMs)
        else { return false }
        let interval = Int64(settings.regexRefreshIntervalMs)
        return version < topicSubscriptions.lastCreation
            || now.wallMs > last.saturatingSum(interval)
    }

    /// Resolves patterns and writes the matching topics. Returns whether any result changed.
    private func resolve(
        _ patterns: [(text: String, pattern: TopicPattern?)], for client: GroupClient,
        in draft: inout ConsumerGroupDraft, now: ClockReading
    ) -> Bool {
        let names = environment.metadata.topicNames
        var hasChanged = false
        for (text, pattern) in patterns {
            var matcher = pattern?.matcher()
            let topics = names.filter { matcher?.matches($0) ?? false && client.mayDescribe($0) }
            hasChanged = hasChanged || draft.state.details.patterns[text]?.topics ?? [] != topics
            draft.write(
                draft.state.patternRecord(
                    text,
                    .init(
                        topics: topics, version: environment.metadata.version,
                        timestamp: now.wallMs)))
        }
        return hasChanged
    }

    // MARK: Group epoch

    /// Bumps the group epoch if `mustBump` is set or the metadata of the group's topics has
    /// changed.
    func refreshMetadata(_ draft: inout ConsumerGroupDraft, mustBump: Bool) {
        guard case .consumer(let group) = groups[draft.groupID], !mustBump else {
            return writeEpoch(of: &draft, mustBump: mustBump)
        }
        if group.needsMetadataRefresh { writeEpoch(of: &draft, mustBump: false) }
    }

    private func writeEpoch(of draft: inout ConsumerGroupDraft, mustBump: Bool) {
        let hash = topicSubscriptions.metadataHash(
            of: draft.state.details.subscribers.keys, environment.metadata)
        if mustBump || hash != draft.state.metadataHash { bumpEpoch(of: &draft) }
        // Delete the partition metadata record, which Kafka before 4.1 stored instead of the
        // metadata hash.
        if draft.state.details.hasPartitionMetadata {
            draft.write(.partitionMetadata(.init(groupID: draft.groupID), nil))
        }
    }

    /// Bumps the group epoch, which triggers a new assignment.
    func bumpEpoch(of draft: inout ConsumerGroupDraft) {
        let hash = topicSubscriptions.metadataHash(
            of: draft.state.details.subscribers.keys, environment.metadata)
        draft.write(draft.state.epochRecord(draft.state.groupEpoch + 1, metadataHash: hash))
    }
}
