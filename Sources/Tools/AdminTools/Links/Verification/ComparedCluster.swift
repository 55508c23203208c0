import KafkaProtocol
import KafkaSecurity
import KafkaText
import MartletClient
import ToolSupport

/// The requests of `link verify` to one cluster. None of them changes it.
struct ComparedCluster {
    /// A result for each of some topics or partitions.
    typealias Results<Key: Hashable, Value> = [Key: Result<Value, ClientError>]

    let side: LinkSide
    let session: AdminSession

    /// Returns the cluster's ID.
    func id() throws -> String { try session.call { try await $0.describeCluster().clusterID } }

    /// Returns the topics that the principal may describe, without Kafka's internal ones.
    func topicNames() throws -> [String] {
        try session.call { try await $0.describeTopics() }
            .filter { (try? $0.value.get().isInternal) != true }.map(\.key)
    }

    /// Describes topics, and omits those that do not exist.
    ///
    /// - Parameter configs: the configs to read; `nil` for all.
    func topics(_ names: [String], configs: [String]? = nil) throws
        -> Results<String, DescribedTopic>
    {
        var found: Results<String, DescribedTopic> = [:]
        for batch in names.batches(of: BulkLimits.topics) {
            let described = try session.call { try await $0.describeTopics(batch) }
            let entries = try session.call {
                try await $0.describeConfigs(batch.map(ConfigResource.topic), names: configs)
            }
            for name in batch {
                let omitted = ClientError.malformedResponse("the response omits topic \(name)")
                let result = (described[name] ?? .failure(omitted)).flatMap { topic in
                    (entries[.topic(name)] ?? .failure(omitted)).map { DescribedTopic(topic, $0) }
                }
                if case .failure(.broker(.unknownTopicOrPartition, _)) = result { continue }
                found[name] = result
            }
        }
        return found
    }

    /// Returns one kind of offset of each partition.
    func offsets(
        _ spec: OffsetSpec, of partitions: [TopicPartition],
        isolation: IsolationLevel = .readUncommitted
    ) throws -> Results<TopicPartition, Int64> {
        let specs = Dictionary(partitions.map { ($0, spec) }) { $1 }
        return try session.call { try await $0.listOffsets(specs, isolation: isolation) }
            .mapValues { result in
                result.flatMap { found in
                    found.offset.map { .success($0.rawValue) }
                        ?? .failure(.malformedResponse("ListOffsets returned no offset"))
                }
            }
    }

    /// Returns the offset at which a partition's leader epochs above `epoch` start.
    func end(ofEpoch epoch: Int32, in id: TopicPartition, at leader: BrokerID) throws -> Int64 {
        var request = OffsetForLeaderEpochRequest()
        request.replicaID = SpecialReplicaID.consumer
        request.topics = [
            .init(
                topic: id.topic, partitions: [.init(partition: id.partition, leaderEpoch: epoch)])
        ]
        let response = try session.call { [request] in
            try await $0.send(request, to: .broker(leader), versions: 3...4).response
        }
        let found = response.topics.first?.partitions.first
        guard let found, found.errorCode == 0, found.endOffset >= 0 else {
            throw ClientError.broker(
                KafkaError(code: found?.errorCode ?? -1),
                message: "The end of the copied records is unknown.")
        }
        return found.endOffset
    }

    /// Returns the groups that the principal may describe.
    func groups() throws -> [GroupListing] { try session.call { try await $0.listGroups() } }

    /// Returns whether ListGroups may omit groups, which it does without an error.
    func hidesGroups() throws -> Bool {
        var request = DescribeClusterRequest()
        request.includeClusterAuthorizedOperations = true
        let operations = try session.call { [request] in
            try await $0.send(request, to: .any).response.clusterAuthorizedOperations
        }
        return operations != .min && operations & 1 << Int32(ACLOperation.describe.rawValue) == 0
    }

    /// Returns the positions of each group, in order. Only listed groups may be passed, because
    /// the search for a first coordinator creates `__consumer_offsets`.
    func positions(
        of groups: [GroupListing]
    ) throws -> [Result<[TopicPartition: CommittedOffset], ClientError>] {
        try session.call { admin in
            await groups.concurrentMap { await admin.positions(of: $0) }
        }
    }

    /// Returns all ACLs; `nil` if the cluster has no authorizer.
    func acls() throws -> [AccessRule]? {
        do {
            return try session.call { try await $0.describeACLs(AccessRule(pattern: nil)) }
        } catch ClientError.broker(.securityDisabled, _) {
            return nil
        }
    }
}

extension Admin {
    fileprivate func positions(
        of group: GroupListing
    ) async -> Result<[TopicPartition: CommittedOffset], ClientError> {
        do throws(ClientError) {
            guard group.isShareGroup else { return .success(try await listGroupOffsets(group.id)) }
            let starts = try await listShareGroupOffsets(group.id)
            return .success(starts.mapValues { CommittedOffset($0.start) })
        } catch {
            // The group was deleted after it was listed.
            return error.kafkaError == .groupIDNotFound ? .success([:]) : .failure(error)
        }
    }
}

extension GroupListing {
    /// Whether its positions are share-partition start offsets.
    var isShareGroup: Bool { protocolType == "share" }
}

extension DescribedTopic {
    fileprivate init(_ topic: TopicDescription, _ entries: [ConfigEntry]) {
        self.init(id: topic.id, partitions: topic.partitions)
        for entry in entries {
            configs[entry.name] = entry.value
            if entry.source == .topic { overrides.insert(entry.name) }
        }
    }
}

extension ACL {
    /// Returns `nil` for a resource type or an operation that this version does not know.
    init?(described rule: AccessRule) {
        guard let resource = rule.resource.flatMap({ ACLResource(rawValue: $0.rawValue) }),
            let pattern = rule.pattern.flatMap({ ACLPattern(rawValue: $0.rawValue) }),
            let operation = rule.operation.flatMap({ ACLOperation(rawValue: $0.rawValue) }),
            let permission = rule.permission.flatMap({ ACLPermission(rawValue: $0.rawValue) })
        else { return nil }
        self.init(
            permission, rule.principal ?? "", operation, resource, rule.name ?? "", pattern,
            host: rule.host ?? "")
    }
}
