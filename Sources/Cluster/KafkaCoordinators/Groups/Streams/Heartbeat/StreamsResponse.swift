import KafkaProtocol
import KafkaText

/// The status entries of a heartbeat response.
struct Statuses {
    private(set) var all: [StreamsGroupHeartbeatResponse.Status] = []

    mutating func add(_ status: StreamsStatus, _ detail: String) {
        all.append(.init(statusCode: status.rawValue, statusDetail: detail))
    }
}

extension GroupMachine {
    /// Builds the heartbeat response, with the member's tasks if they changed and any statuses that
    /// block the group.
    func response(
        to request: StreamsGroupHeartbeatRequest, _ client: GroupClient,
        _ before: StreamsGroupMember, _ member: StreamsGroupMember, replaced: String?,
        _ topics: StreamsTopics, _ config: StreamsConfig, _ statuses: Statuses
    ) -> StreamsGroupHeartbeatResponse {
        var response = StreamsGroupHeartbeatResponse(
            memberID: member.id, memberEpoch: member.epoch,
            heartbeatIntervalMs: config.intervals.heartbeatIntervalMs,
            taskOffsetIntervalMs: config.offsetIntervalMs,
            acceptableRecoveryLag: config.acceptableLag)
        guard case .streams(let group) = groups[request.groupID] else { return response }
        let hasChanged = before.assigned != member.assigned
        // Resend the assignment to a member that reports different tasks, because it may have
        // missed the earlier response.
        let isBehind = request.reportedTasks.map { $0 != member.assigned } ?? false
        if request.isJoining || hasChanged || isBehind {
            response.activeTasks = member.assigned.active.lists()
            response.standbyTasks = member.assigned.standby.lists()
            response.warmupTasks = member.assigned.warmup.lists()
        }
        let hasMoved = before.details.userEndpoint != member.details.userEndpoint
        if hasMoved || hasChanged && member.details.userEndpoint != nil || replaced != nil {
            group.transient.endpointEpoch += 1
        }
        if group.transient.endpointEpoch != request.endpointInformationEpoch {
            response.partitionsByUserEndpoint = endpoints(of: group, topics)
        }
        response.endpointInformationEpoch = group.transient.endpointEpoch
        response.status = self.statuses(statuses, of: group, topics, member, client, config).all
        return response
    }

    private func statuses(
        _ given: Statuses, of group: StreamsGroup, _ topics: StreamsTopics,
        _ member: StreamsGroupMember, _ client: GroupClient, _ config: StreamsConfig
    ) -> Statuses {
        var statuses = given
        if let problem = topics.problem, let status = problem.status {
            let more = topics.missing.isEmpty ? "" : create(topics.missing, for: group, client)
            statuses.add(status, problem.detail + more)
        }
        if let requester = group.transient.shutdownRequester {
            statuses.add(
                .shutdownApplication,
                "Streams group member \(requester) encountered a fatal error and requested a "
                    + "shutdown for the entire application.")
        }
        let missing = config.tags.filter { member.details.clientTags[$0] == nil }
        // Report missing client tags only from version 1: a version 0 client does not know this
        // status and would shut down.
        if !missing.isEmpty, client.apiVersion >= 1 {
            statuses.add(
                .missingClientTags,
                "Missing required client tags for rack-aware standby assignment: "
                    + "[\(missing.joined(separator: ", "))]. Configure them via "
                    + "'client.tag.<tagKey>' in your Streams config.")
        }
        return statuses
    }

    // MARK: Required topics

    /// Requests creation of the topics, if the client is authorized.
    ///
    /// - Returns: Text to append to the status detail.
    private func create(
        _ topics: [StreamsTopics.NewTopic], for group: StreamsGroup, _ client: GroupClient
    ) -> String {
        let denied = topics.map(\.name).filter { !client.mayCreate($0) }
        guard denied.isEmpty else {
            return "; Unauthorized to CREATE on topics \(denied.joined(separator: ", "))."
        }
        let errors = group.transient.creationErrors.sortedByKey()
        if !group.transient.isCreatingTopics {
            group.transient.isCreatingTopics = true
            outbox.perform(.createTopics(topics, group: group.groupID))
        }
        guard !errors.isEmpty else { return "" }
        let list = errors.prefix(3).map { "\($0.key) (\($0.value))" }.joined(separator: ", ")
        let rest = errors.count > 3 ? " and \(errors.count - 3) more" : ""
        return "; Creation failed: \(list)\(rest)."
    }

    /// Handles the controller's CreateTopics response for a group.
    public func topicsCreated(_ response: CreateTopicsResponse, group groupID: String) {
        guard case .streams(let group) = groups[groupID] else { return }
        group.transient.isCreatingTopics = false
        group.transient.creationErrors = [:]
        for topic in response.topics {
            let error = KafkaError(rawValue: topic.errorCode) ?? .unknownServerError
            guard error != .none, error != .topicAlreadyExists else { continue }
            group.transient.creationErrors[topic.name] = topic.errorMessage ?? error.message
        }
    }

    // MARK: Queries

    /// Returns the partitions served by each member's interactive query endpoint.
    private func endpoints(
        of group: StreamsGroup, _ topics: StreamsTopics
    ) -> [StreamsGroupHeartbeatResponse.EndpointToPartitions] {
        group.state.members.valuesSortedByKey().compactMap { member in
            member.details.userEndpoint.map { endpoint in
                let copies = member.assigned.standby.union(member.assigned.warmup)
                return .init(
                    userEndpoint: .init(host: endpoint.host, port: endpoint.port),
                    activePartitions: partitions(of: member.assigned.active, topics),
                    standbyPartitions: partitions(of: copies, topics))
            }
        }
    }

    private func partitions(
        of tasks: Set<StreamsTask>, _ topics: StreamsTopics
    ) -> [StreamsGroupHeartbeatResponse.TopicPartition] {
        var found: UTF8Dictionary<[Int32]> = [:]
        for task in tasks.sorted() {
            for topic in topics.parts[task.subtopology]?.sources ?? [] {
                // Skip partitions that do not exist: a subtopology has as many tasks as its largest
                // source topic has partitions, and its other source topics may have fewer.
                let id = environment.metadata.topicID(of: topic)
                let count = id.flatMap { environment.metadata.partitionCount(of: $0) } ?? 0
                if task.partition < count { found[topic, default: []].append(task.partition) }
            }
        }
        return found.sortedByKey().map { .init(topic: $0.key, partitions: $0.value) }
    }
}
