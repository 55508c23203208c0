import KafkaProtocol
package import KafkaWire

/// Commits and fetches a group's offsets, for members and for clients that assign partitions
/// manually and never join.
extension GroupMember {
    /// A pending commit.
    package struct Commit: Sendable {
        /// The id of the caller awaiting the result; `nil` if there is none.
        package var waiter: UInt64?
        package var offsets: [TopicPartition: CommittedOffset]
        /// The IDs of the topics that the offsets were read from, as far as they are known.
        var topicIDs: [TopicPartition: KafkaUUID] = [:]
        var deadline: ClientInstant
        var notBefore: ClientInstant?
        /// Whether the commit was sent with a member id.
        var namesMember = false
        /// Whether the member has been evicted since this commit was sent. The commit is then not
        /// retried, because another member may have committed later offsets.
        var isOrphan = false
        package internal(set) var isInFlight = false
    }

    /// A pending fetch of committed offsets.
    package struct OffsetFetch: Sendable {
        /// The id of the caller awaiting the result; `nil` for an internal fetch.
        package var waiter: UInt64?
        package var partitions: [TopicPartition]
        var deadline: ClientInstant
        var notBefore: ClientInstant?
        var isInFlight = false
        /// A serial number that matches the OffsetFetch response to this fetch.
        var number: UInt64 = 0
        /// A value by which the owner recognizes a result that is outdated.
        var generation: UInt64 = 0
    }

    /// Queues a commit. Commits are sent one at a time, in order, once the coordinator is ready.
    package mutating func commit(
        _ offsets: [TopicPartition: CommittedOffset], topicIDs: [TopicPartition: KafkaUUID] = [:],
        waiter: UInt64?, deadline: ClientInstant
    ) {
        commits.append(
            Commit(waiter: waiter, offsets: offsets, topicIDs: topicIDs, deadline: deadline))
    }

    /// Queues a fetch of the group's committed offsets.
    package mutating func fetchOffsets(
        of partitions: [TopicPartition], waiter: UInt64?, deadline: ClientInstant,
        notBefore: ClientInstant? = nil, generation: UInt64 = 0
    ) {
        offsetFetches.append(
            OffsetFetch(
                waiter: waiter, partitions: partitions.sorted(), deadline: deadline,
                notBefore: notBefore, generation: generation))
    }

    /// Removes and returns the queued commits. A commit in flight is not retried.
    ///
    /// - Parameter all: whether to remove commits in flight too, whose responses are then ignored.
    package mutating func dropCommits(all: Bool = false) -> [Commit] {
        let dropped = commits.filter { all || !$0.isInFlight }
        commits.removeAll { all || !$0.isInFlight }
        for index in commits.indices { commits[index].isOrphan = true }
        return dropped
    }

    /// Removes and returns all offset fetches. Their responses are ignored.
    package mutating func dropOffsetFetches() -> [OffsetFetch] {
        defer { offsetFetches = [] }
        return offsetFetches
    }

    /// Fails the commits and fetches that are past their deadline and not in flight.
    package mutating func takeExpired(_ now: ClientInstant) -> [Event] {
        let lateCommits = commits.filter { !$0.isInFlight && $0.deadline <= now }
        let lateFetches = offsetFetches.filter { !$0.isInFlight && $0.deadline <= now }
        guard !lateCommits.isEmpty || !lateFetches.isEmpty else { return [] }
        commits.removeAll { !$0.isInFlight && $0.deadline <= now }
        offsetFetches.removeAll { !$0.isInFlight && $0.deadline <= now }
        return lateCommits.map { .committed($0, .timedOut("committing offsets")) }
            + lateFetches.map { .fetched($0, .failure(.timedOut("fetching committed offsets"))) }
    }

    /// Sends the next commit, and all offset fetches that are due.
    ///
    /// - Throws: `unsupportedRequest`.
    package mutating func sendOffsets(
        _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(ClientError) {
        // Send one commit at a time, so that a later commit cannot overtake an earlier one.
        if let first = commits.first, !first.isInFlight,
            first.notBefore.map({ $0 <= now }) ?? true,
            let node = readyCoordinator(&network, now)
        {
            try sendCommit(to: node, &network, now)
        }
        for index in offsetFetches.indices {
            let fetch = offsetFetches[index]
            guard !fetch.isInFlight, fetch.notBefore.map({ $0 <= now }) ?? true,
                let node = readyCoordinator(&network, now)
            else { continue }
            try sendFetch(index, to: node, &network, now)
        }
    }

    // MARK: Commits

    private mutating func sendCommit(
        to node: NodeKey, _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(ClientError) {
        let offsets = commits[0].offsets
        let topicIDs = commits[0].topicIDs
        let highest = OffsetCommitRequest.highestVersion(for: offsets, topicIDs: topicIDs)
        let version = try network.servedVersion(of: .offsetCommit, node, atMost: highest)
        var request = OffsetCommitRequest(
            groupID: settings.groupID, generationIDOrMemberEpoch: isMember ? epoch : -1,
            memberID: isMember ? memberID : "")
        if version >= 7 { request.groupInstanceID = settings.instanceID }
        request.add(offsets, topicIDs: topicIDs, version: version)
        commits[0].isInFlight = true
        commits[0].namesMember = isMember
        network.send(request, version: version, to: node, tag(.commit), now: now)
    }

    /// Handles an OffsetCommit response. Returns the first commit's result, or `nil` if it will be
    /// retried.
    mutating func takeCommit(
        _ completion: Completion<Tag>, _ network: inout Network<Tag>, _ now: ClientInstant
    ) -> Event? {
        guard let commit = commits.first, commit.isInFlight else { return nil }
        commits[0].isInFlight = false
        do throws(ClientError) {
            let answer = try network.answer(completion, OffsetCommitRequest.self, now)
            for topic in answer.topics {
                for part in topic.partitions where part.errorCode != 0 {
                    let name = commit.topicIDs.first { $0.value == topic.topicID }?.key.topic
                    try ClientError.check(
                        part.errorCode, "\(name ?? topic.name)-\(part.partitionIndex)")
                }
            }
            commits.removeFirst()
            return .committed(commit, nil)
        } catch {
            // The coordinator may only be behind, so the metadata decides.
            if error.kafkaError == .unknownTopicID {
                network.refresh.request()
                if commit.topicIDs.values.contains(where: { network.metadata.name(of: $0) == nil })
                {
                    return .committed(commits.removeFirst(), .deletedTopic)
                }
            }
            let mayPass =
                losesCoordinator(error) || error.isRetriable
                || error.kafkaError == .staleMemberEpoch
            // An evicted member must not retry its commit as a non-member.
            let isAuthor = commit.isOrphan ? false : isMember || !commit.namesMember
            if mayPass, isAuthor, commit.deadline > now {
                commits[0].notBefore = now + network.settings.retryBackoff
                return nil
            }
            commits.removeFirst()
            switch error.kafkaError {
            case .unknownMemberID, .illegalGeneration, .rebalanceInProgress:
                if case .classic = settings.kind { mustRejoin = true }
            default: break
            }
            return .committed(commit, error)
        }
    }

    // MARK: Lookups

    private mutating func sendFetch(
        _ index: Int, to node: NodeKey, _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(ClientError) {
        let version = try network.servedVersion(of: .offsetFetch, node, atMost: 9)
        let topics = offsetFetches[index].partitions.byTopic
        var request = OffsetFetchRequest()
        if version >= 7 { request.requireStable = true }
        if version >= 8 {
            var part = OffsetFetchRequest.OffsetFetchRequestGroup(
                groupID: settings.groupID,
                topics: topics.map { .init(name: $0, partitionIndexes: $1) })
            if version >= 9, settings.kind == .coordinated, isMember {
                part.memberID = memberID
                part.memberEpoch = epoch
            }
            request.groups = [part]
        } else {
            request.groupID = settings.groupID
            request.topics = topics.map { .init(name: $0, partitionIndexes: $1) }
        }
        nextOffsetFetch += 1
        offsetFetches[index].isInFlight = true
        offsetFetches[index].number = nextOffsetFetch
        network.send(
            request, version: version, to: node, tag(.fetchOffsets(nextOffsetFetch)), now: now)
    }

    /// Handles an OffsetFetch response. Returns the result, or `nil` if the fetch will be retried.
    mutating func takeOffsets(
        _ completion: Completion<Tag>, number: UInt64, _ network: inout Network<Tag>,
        _ now: ClientInstant
    ) -> Event? {
        guard let index = offsetFetches.firstIndex(where: { $0.number == number }) else {
            return nil
        }
        offsetFetches[index].isInFlight = false
        do throws(ClientError) {
            let answer = try network.answer(completion, OffsetFetchRequest.self, now)
            let found = try answer.committedOffsets(version: completion.version)
            return .fetched(offsetFetches.remove(at: index), .success(found))
        } catch {
            let mayPass = losesCoordinator(error) || error.isRetriable
            switch error.kafkaError {
            // The member is rejoining, so retry the fetch.
            case .unknownMemberID, .staleMemberEpoch: break
            default:
                guard mayPass else {
                    return .fetched(offsetFetches.remove(at: index), .failure(error))
                }
            }
            offsetFetches[index].notBefore = now + network.settings.retryBackoff
            return nil
        }
    }
}

extension OffsetFetchResponse {
    /// Returns the offsets of all partitions that have one.
    ///
    /// - Throws: the first error in the response; `malformedResponse`.
    fileprivate func committedOffsets(
        version: Int16
    ) throws(ClientError) -> [TopicPartition: CommittedOffset] {
        var found: [TopicPartition: CommittedOffset] = [:]
        func add(
            _ topic: String, _ partition: Int32, _ offset: Int64, _ epoch: Int32, _ text: String?,
            _ code: Int16
        ) throws(ClientError) {
            try ClientError.check(code, "\(topic)-\(partition)")
            guard offset >= 0 else { return }
            found[TopicPartition(topic: topic, partition: partition)] = CommittedOffset(
                Offset(offset), leaderEpoch: LeaderEpoch(epoch), metadata: text ?? "")
        }
        guard version >= 8 else {
            try ClientError.check(errorCode)
            for topic in topics {
                for part in topic.partitions {
                    try add(
                        topic.name, part.partitionIndex, part.committedOffset,
                        part.committedLeaderEpoch, part.metadata, part.errorCode)
                }
            }
            return found
        }
        guard let group = groups.first else {
            throw .malformedResponse("the OffsetFetch response contains no group")
        }
        try ClientError.check(group.errorCode)
        for topic in group.topics {
            for part in topic.partitions {
                try add(
                    topic.name, part.partitionIndex, part.committedOffset,
                    part.committedLeaderEpoch, part.metadata, part.errorCode)
            }
        }
        return found
    }
}
