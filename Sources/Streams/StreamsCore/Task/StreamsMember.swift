package import ClientCore
import KafkaProtocol
package import KafkaWire

/// A member of a streams group (KIP-1071), whose tasks the coordinator assigns.
///
/// A member first releases revoked tasks and reports that through `own`; only then do other members
/// receive them. Commits carry the member's identity, so it cannot commit for tasks that it no
/// longer owns.
package struct StreamsMember: MemberMachine {
    package enum Output: Sendable {
        /// The member's target assignment.
        case assigned(MemberTasks)
        /// The coordinator's reasons why the application cannot run.
        case obstacles([Obstacle])
        /// The members' query endpoints and their partitions.
        case endpoints([MemberEndpoint])
        /// The member was removed from the group, and its tasks may have been reassigned. It
        /// rejoins.
        case evicted
        /// The result of a `commit`.
        case committed(UInt64, ClientError?)
        /// The result of a `fetchOffsets`.
        case fetched(UInt64, Result<[TopicPartition: CommittedOffset], ClientError>)
        case left
        /// A non-retriable error.
        case failed(ClientError)
    }

    package struct Obstacle: Sendable, Equatable {
        package let reason: String
        /// Whether the condition resolves without intervention.
        package let isTransient: Bool
    }

    package typealias Member = GroupMember<GroupCall>

    /// The heartbeat interval while the coordinator reports that the application cannot run yet.
    private static let retryInterval = Duration.milliseconds(500)

    private let topology: Topology
    private let processID: String
    /// `application.server`
    private let endpoint: BrokerAddress?
    /// The epoch of the known endpoints. The coordinator sends new ones if it differs.
    private var endpointEpoch: Int32 = -1
    package var network: Network<GroupCall>
    private var member: Member
    private var owned = MemberTasks()
    /// The tasks last reported to the coordinator.
    private var reportedTasks: MemberTasks?
    private var obstacles: [Obstacle] = []
    package var outputs: [Output] = []
    private var isLeaving = false
    private var hasEnded = false
    package var nextWake: ClientInstant?

    /// - Parameters:
    ///   - processID: the ID shared by all members of one process.
    ///   - endpoint: the address at which other instances can query this one's stores.
    package init(
        _ topology: Topology, _ settings: NetworkSettings, processID: String,
        endpoint: BrokerAddress? = nil, seed: UInt64
    ) {
        self.endpoint = endpoint
        self.topology = topology
        self.processID = processID
        network = Network(.admin, settings, seed: seed)
        member = GroupMember(.init(groupID: topology.name, kind: .coordinated), tag: { $0 })
    }

    // MARK: Owner operations

    /// Reports the tasks that the member currently owns.
    package mutating func own(_ tasks: MemberTasks) { owned = tasks }

    /// The member's identity, for committing offsets in a transaction.
    package var groupMetadata: ConsumerGroupMetadata {
        ConsumerGroupMetadata(
            groupID: topology.name, generation: member.isMember ? member.epoch : -1,
            memberID: member.isMember ? member.memberID : "")
    }

    package mutating func commit(
        _ offsets: [TopicPartition: CommittedOffset], topicIDs: [TopicPartition: KafkaUUID] = [:],
        waiter: UInt64, now: ClientInstant
    ) {
        member.commit(offsets, topicIDs: topicIDs, waiter: waiter, deadline: now + .seconds(60))
    }

    package mutating func fetchOffsets(
        of partitions: [TopicPartition], waiter: UInt64, now: ClientInstant
    ) {
        member.fetchOffsets(of: partitions, waiter: waiter, deadline: now + .seconds(60))
    }

    /// Leaves the group, so that its tasks are reassigned immediately. Outputs `left` when done.
    package mutating func leave() { isLeaving = true }

    // MARK: Timers

    package mutating func advance(now: ClientInstant) {
        repeat {
            network.advance(now: now)
            for completion in network.takeCompletions() { take(completion, now) }
            do throws(ClientError) { try act(now) } catch { fail(error) }
        } while !network.completions.isEmpty
        nextWake = [network.nextWake(now: now), member.nextWake(after: now)]
            .compactMap { $0 }.min()
    }

    private mutating func act(_ now: ClientInstant) throws(ClientError) {
        for event in member.takeExpired(now) { take(event) }
        try member.sendOffsets(&network, now)
        guard !member.hasEnded else {
            if isLeaving, !hasEnded { outputs.append(.left) }
            hasEnded = hasEnded || isLeaving
            return
        }
        if isLeaving {
            guard member.commits.isEmpty else { return }
            return member.leave(with: StreamsGroupHeartbeatRequest(), &network, now)
        }
        guard member.isHeartbeatDue(now, hasChanged: reportedTasks != owned),
            let node = member.readyCoordinator(&network, now)
        else { return }
        let version = try network.servedVersion(of: .streamsGroupHeartbeat, node)
        let request = heartbeat()
        member.sendHeartbeat(request, version: version, at: node, &network, now)
        reportedTasks = owned
    }

    private func heartbeat() -> StreamsGroupHeartbeatRequest {
        var request = StreamsGroupHeartbeatRequest()
        request.endpointInformationEpoch = endpointEpoch
        if member.sendsEverything || reportedTasks != owned {
            request.activeTasks = member.isMember ? owned.active.byPart : []
            request.standbyTasks = member.isMember ? owned.standby.byPart : []
            request.warmupTasks = []
        }
        if member.sendsEverything {
            request.processID = processID
            request.userEndpoint = endpoint.map { .init(host: $0.host, port: $0.port) }
            request.clientTags = []
        }
        // The topology may only be sent when joining.
        if !member.isMember { request.topology = .init(topology) }
        return request
    }

    // MARK: Responses

    private mutating func take(_ completion: Completion<GroupCall>, _ now: ClientInstant) {
        do throws(Member.Failure) {
            if completion.tag == .heartbeat { return try takeHeartbeat(completion, now) }
            let event = try member.take(completion.tag, completion, &network, now)
            if let event { take(event) }
        } catch {
            switch error {
            case .retrying(let error):
                if let error { report([Obstacle(reason: "\(error)", isTransient: false)]) }
            case .evicted:
                owned = MemberTasks()
                reportedTasks = nil
                member.step()
                _ = member.dropCommits().map { take(.committed($0, .closed)) }
                outputs.append(.evicted)
            case .fatal(let error): fail(explained(error))
            }
        }
    }

    /// Adds a remedy to the coordinator's rejection of a topology that differs from the group's.
    private func explained(_ error: ClientError) -> ClientError {
        guard case .broker(.invalidRequest, let message?) = error, message.hasPrefix("Topology up")
        else { return error }
        return .broker(
            .invalidRequest,
            message: "the group \(topology.name) runs a topology with different topics or state "
                + "stores. Give a different application its own name. To deploy a new "
                + "version, stop all instances of the old one first; on Apache Kafka, also "
                + "delete the group")
    }

    private mutating func takeHeartbeat(
        _ completion: Completion<GroupCall>, _ now: ClientInstant
    ) throws(Member.Failure) {
        do throws(Member.Failure) {
            let response = try member.takeHeartbeat(
                of: StreamsGroupHeartbeatRequest.self, completion, &network, now)
            // Status 3: the coordinator is creating topics. Status 5: it is waiting for more
            // members.
            report(
                (response.status ?? []).map {
                    Obstacle(reason: $0.statusDetail, isTransient: [3, 5].contains($0.statusCode))
                })
            if !obstacles.isEmpty { member.sendHeartbeat(by: now + Self.retryInterval) }
            endpointEpoch = response.endpointInformationEpoch
            if let endpoints = response.partitionsByUserEndpoint {
                outputs.append(.endpoints(endpoints.map(MemberEndpoint.init)))
            }
            guard let tasks = response.activeTasks else { return }
            outputs.append(
                .assigned(
                    MemberTasks(
                        active: Set(tasks: tasks), standby: Set(tasks: response.standbyTasks ?? []))
                ))
        } catch {
            reportedTasks = nil
            throw error
        }
    }

    private mutating func take(_ event: Member.Event) {
        switch event {
        case .committed(let commit, let error):
            if let waiter = commit.waiter { outputs.append(.committed(waiter, error)) }
        case .fetched(let fetch, let result):
            if let waiter = fetch.waiter { outputs.append(.fetched(waiter, result)) }
        case .began, .assigned: break
        }
    }

    private mutating func report(_ new: [Obstacle]) {
        guard new != obstacles else { return }
        obstacles = new
        outputs.append(.obstacles(new))
    }

    private mutating func fail(_ error: ClientError) {
        guard !member.hasEnded else { return }
        member.step(out: .failed)
        for commit in member.dropCommits(all: true) { take(.committed(commit, error)) }
        for fetch in member.dropOffsetFetches() { take(.fetched(fetch, .failure(error))) }
        outputs.append(.failed(error))
    }
}

/// A member's query endpoint, and the partitions whose stores it holds.
package struct MemberEndpoint: Sendable, Equatable {
    package let address: BrokerAddress
    /// The input partitions of its active tasks.
    package let active: Set<TopicPartition>
    /// The input partitions of its standby tasks.
    package let copies: Set<TopicPartition>

    package init(
        address: BrokerAddress, active: Set<TopicPartition>, copies: Set<TopicPartition>
    ) {
        self.address = address
        self.active = active
        self.copies = copies
    }

    fileprivate init(_ reportedTasks: StreamsGroupHeartbeatResponse.EndpointToPartitions) {
        func partitions(
            _ topics: [StreamsGroupHeartbeatResponse.TopicPartition]
        ) -> Set<TopicPartition> {
            Set(
                topics.flatMap { topic in
                    topic.partitions.map { TopicPartition(topic: topic.topic, partition: $0) }
                })
        }
        address = BrokerAddress(
            host: reportedTasks.userEndpoint.host, port: reportedTasks.userEndpoint.port)
        active = partitions(reportedTasks.activePartitions)
        copies = partitions(reportedTasks.standbyPartitions)
    }
}

extension Set<TaskID> {
    fileprivate init(tasks: [StreamsGroupHeartbeatResponse.TaskIDs]) {
        self.init()
        for task in tasks {
            // This library always uses part numbers as subtopology IDs.
            guard let part = Int(task.subtopologyID) else { continue }
            for partition in task.partitions { insert(TaskID(part: part, partition: partition)) }
        }
    }

    fileprivate var byPart: [StreamsGroupHeartbeatRequest.TaskIDs] {
        Dictionary(grouping: self, by: \.part).sorted { $0.key < $1.key }.map {
            .init(subtopologyID: "\($0.key)", partitions: $0.value.map(\.partition).sorted())
        }
    }
}

extension StreamsGroupHeartbeatRequest.Topology {
    fileprivate init(_ topology: StreamsCore.Topology) {
        self.init(epoch: 0, subtopologies: topology.parts.map { .init($0) })
    }
}

extension StreamsGroupHeartbeatRequest.Subtopology {
    fileprivate init(_ part: TopologyPart) {
        self.init(subtopologyID: "\(part.number)", sourceTopics: part.sources)
        stateChangelogTopics = part.changelogs.map { .init($0) }
        repartitionSinkTopics = part.repartitionSinks
        repartitionSourceTopics = part.repartitionSources.map { .init($0) }
        let own = part.repartitionSources.map(\.name)
        copartitionGroups = part.copartitioned.filter { $0.count > 1 }.map { topics in
            .init(
                sourceTopics: topics.compactMap { part.sources.firstIndex(of: $0) }.map(Int16.init),
                repartitionSourceTopics: topics.compactMap { own.firstIndex(of: $0) }
                    .map(Int16.init))
        }
    }
}

extension StreamsGroupHeartbeatRequest.TopicInfo {
    fileprivate init(_ topic: InternalTopicSpec) {
        self.init(
            name: topic.name, partitions: topic.partitions ?? 0, replicationFactor: -1,
            topicConfigs: topic.configs.sorted { $0.key < $1.key }.map {
                .init(key: $0.key, value: $0.value)
            })
    }
}

extension StreamsGroupHeartbeatRequest: GroupHeartbeat {}
extension StreamsGroupHeartbeatResponse: GroupHeartbeatResponse {}
