import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore

/// Calls every API as an unauthorized and as an authorized principal, and expects the responses of
/// Apache Kafka 4.4, as implemented in its `KafkaApis` and `ControllerApis`.
@Suite struct AuthorizationMatrixTests {
    /// A required operation on a resource, and the error returned if it is denied.
    struct Need: Sendable {
        let operation: ACLOperation
        let resource: ACLResource
        let name: String
        let error: KafkaError

        init(_ operation: ACLOperation, _ resource: ACLResource, _ name: String) {
            self.operation = operation
            self.resource = resource
            self.name = name
            error = resource.refusal
        }
        static func cluster(_ operation: ACLOperation) -> Need {
            Need(operation, .cluster, ACLResource.clusterName)
        }
        static func topic(_ operation: ACLOperation) -> Need { Need(operation, .topic, "orders") }
        static func group(_ operation: ACLOperation) -> Need { Need(operation, .group, "readers") }
        static func transaction(_ operation: ACLOperation) -> Need {
            Need(operation, .transactionalID, "writer")
        }

        /// Returns an ACL that allows or denies the operation.
        func rule(_ permission: ACLPermission = .allow) -> ACL {
            ACL(permission, "User:alice", operation, resource, name)
        }
        /// Returns an allowing ACL for a prefix or a wildcard. The cluster resource has only one
        /// name.
        func rule(for name: String, _ pattern: ACLPattern) -> ACL {
            guard resource != .cluster else { return rule() }
            return ACL(.allow, "User:alice", operation, resource, name, pattern)
        }
    }

    /// A request that is subject to ACLs.
    struct Case: Sendable, CustomTestStringConvertible {
        let api: APIKey
        /// The permissions that together authorize the request.
        let needs: [Need]
        /// Whether an unauthorized client gets a filtered response instead of an error.
        let isFilter: Bool
        let ask: @Sendable (TestClient) throws -> any KafkaMessage
        var testDescription: String { "\(api.name) \(needs.map { "\($0.operation)" })" }

        init<Request: KafkaRequest>(
            _ needs: [Need], version: Int16? = nil, isFilter: Bool = false,
            _ request: @escaping @Sendable @autoclosure () -> Request
        ) {
            api = Request.apiKey
            self.needs = needs
            self.isFilter = isFilter
            ask = { try $0.call(request(), version: version) }
        }
    }

    private static let cases = clients + groups + shareGroups + transactions + admin + nodes
    /// APIs that require no permission.
    private static let open: Set<APIKey> = [
        .apiVersions, .saslHandshake, .saslAuthenticate, .getTelemetrySubscriptions, .pushTelemetry,
    ]
    /// APIs that authorize by token owner. `DelegationTokenTests` covers them.
    private static let owned: Set<APIKey> = [
        .createDelegationToken, .renewDelegationToken, .expireDelegationToken,
        .describeDelegationToken,
    ]

    @Test func matrixCoversEveryAPI() {
        let covered = Set(Self.cases.map(\.api)).union(Self.open).union(Self.owned)
        #expect(API.all.map(\.key).filter { !covered.contains($0) } == [])
    }

    @Test(arguments: cases) func everyAPIEnforcesItsACLs(_ one: Case) throws {
        let node = try GuardedNode()
        let isForNodes = !one.api.listeners.contains(.broker)
        func codes(_ user: String?, _ rules: [ACL]) throws -> Set<KafkaError> {
            try node.set(rules)
            let client = node.connect(user, serves: isForNodes ? .controller : .broker)
            let response = try one.ask(client)
            return errors(in: response).intersection(AuthorizationMatrixTests.refusals)
        }
        let all = one.needs.map { $0.rule() }
        if !one.isFilter {
            for user in [nil, "alice"] {
                #expect(try codes(user, []) == [one.needs[0].error], "without a rule")
            }
            for (index, missing) in one.needs.enumerated() {
                var rules = all
                rules.remove(at: index)
                #expect(try codes("alice", rules) == [missing.error], "\(missing.operation)")
                #expect(
                    try codes("alice", all + [missing.rule(.deny)]) == [missing.error],
                    "\(missing.operation) is denied")
            }
            #expect(try codes("bob", all) == [one.needs[0].error], "the rules of another user")
        }
        #expect(try codes("alice", all) == [])
        let wildcards = one.needs.map { $0.rule(for: "*", .literal) }
        #expect(try codes("alice", wildcards) == [], "by wildcards")
        let prefixes = one.needs.map { $0.rule(for: String($0.name.prefix(3)), .prefixed) }
        #expect(try codes("alice", prefixes) == [], "by prefixes")
        let denials = one.needs.map { ACL(.deny, "User:*", .all, $0.resource, $0.name) }
        #expect(try codes("admin", denials) == [], "a super user")
    }

    private static let refusals: Set<KafkaError> = [
        .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
        .transactionalIDAuthorizationFailed, .delegationTokenAuthorizationFailed,
    ]

    /// Returns the errors found at any depth of a message.
    private func errors(in value: Any) -> Set<KafkaError> {
        var found: Set<KafkaError> = []
        for child in Mirror(reflecting: value).children {
            if let code = child.value as? Int16,
                child.label?.lowercased().hasSuffix("errorcode") ?? false
            {
                found.insert(KafkaError(rawValue: code) ?? .unknownServerError)
                // Java's clients supply a text only for a null message.
                let message = Mirror(reflecting: value).descendant("errorMessage") as? String
                #expect(code == 0 || message != "", "\(type(of: value)) has an empty message")
            } else {
                found.formUnion(errors(in: child.value))
            }
        }
        return found
    }
}

// MARK: Requests

extension AuthorizationMatrixTests {
    fileprivate static let clients: [Case] = [
        Case(
            [.topic(.write)], version: 12,
            ProduceRequest(
                acks: 1, timeoutMs: 1000,
                topicData: [.init(name: "orders", partitionData: [.init(index: 0)])])),
        Case(
            [.topic(.read)], version: 12,
            FetchRequest(topics: [.init(topic: "orders", partitions: [.init(partition: 0)])])),
        Case(
            [.topic(.describe)],
            ListOffsetsRequest(
                replicaID: -1,
                topics: [.init(name: "orders", partitions: [.init(timestamp: -1)])])),
        Case([.topic(.describe)], MetadataRequest(topics: [.init(name: "orders")])),
        Case([.topic(.describe)], isFilter: true, MetadataRequest(topics: nil)),
        Case(
            [.topic(.describe)], DescribeTopicPartitionsRequest(topics: [.init(name: "orders")])),
        Case([.group(.describe)], FindCoordinatorRequest(coordinatorKeys: ["readers"])),
        Case(
            [.transaction(.describe)],
            FindCoordinatorRequest(keyType: 1, coordinatorKeys: ["writer"])),
        Case(
            [.topic(.delete)],
            DeleteRecordsRequest(
                topics: [.init(name: "orders", partitions: [.init(offset: 0)])], timeoutMs: 1000)),
        Case(
            [.topic(.describe)],
            OffsetForLeaderEpochRequest(
                topics: [.init(topic: "orders", partitions: [.init(partition: 0)])])),
        Case([.cluster(.describe)], isFilter: true, DescribeClusterRequest()),
    ]

    fileprivate static let groups: [Case] = [
        Case(
            [.group(.read), .topic(.read)], version: 9,
            OffsetCommitRequest(
                groupID: "readers",
                topics: [.init(name: "orders", partitions: [.init(partitionIndex: 0)])])),
        Case(
            [.group(.describe), .topic(.describe)], version: 9,
            OffsetFetchRequest(groups: [
                .init(groupID: "readers", topics: [.init(name: "orders", partitionIndexes: [0])])
            ])),
        Case(
            [.group(.delete), .topic(.read)],
            OffsetDeleteRequest(
                groupID: "readers",
                topics: [.init(name: "orders", partitions: [.init(partitionIndex: 0)])])),
        Case(
            [.group(.read)],
            JoinGroupRequest(groupID: "readers", sessionTimeoutMs: 10_000, protocolType: "consumer")
        ),
        Case([.group(.read)], SyncGroupRequest(groupID: "readers", memberID: "m")),
        Case([.group(.read)], HeartbeatRequest(groupID: "readers", memberID: "m")),
        Case(
            [.group(.read)],
            LeaveGroupRequest(groupID: "readers", members: [.init(memberID: "m")])),
        Case([.group(.describe)], isFilter: true, ListGroupsRequest()),
        Case([.group(.describe)], DescribeGroupsRequest(groups: ["readers"])),
        Case([.group(.delete)], DeleteGroupsRequest(groupsNames: ["readers"])),
        Case(
            [.group(.read), .topic(.describe)],
            ConsumerGroupHeartbeatRequest(
                groupID: "readers", memberID: "m", rebalanceTimeoutMs: 1000,
                subscribedTopicNames: ["orders"], topicPartitions: [])),
        Case([.group(.describe)], ConsumerGroupDescribeRequest(groupIDs: ["readers"])),
        Case(
            [.group(.read), .topic(.describe)],
            StreamsGroupHeartbeatRequest(
                groupID: "readers", memberID: "m", rebalanceTimeoutMs: 1000,
                topology: .init(subtopologies: [
                    .init(subtopologyID: "0", sourceTopics: ["orders"])
                ]), activeTasks: [], standbyTasks: [], warmupTasks: [], processID: "p")),
        Case([.group(.describe)], StreamsGroupDescribeRequest(groupIDs: ["readers"])),
        Case(
            [.group(.read)],
            StreamsGroupTopologyDescriptionUpdateRequest(groupID: "readers", memberID: "m")),
    ]

    fileprivate static let shareGroups: [Case] = [
        Case(
            [.group(.read), .topic(.describe)],
            ShareGroupHeartbeatRequest(
                groupID: "readers", memberID: "m", subscribedTopicNames: ["orders"])),
        Case([.group(.describe)], ShareGroupDescribeRequest(groupIDs: ["readers"])),
        Case(
            [.group(.describe), .topic(.describe)],
            DescribeShareGroupOffsetsRequest(groups: [
                .init(groupID: "readers", topics: [.init(topicName: "orders", partitions: [0])])
            ])),
        Case(
            [.group(.read), .topic(.read)],
            AlterShareGroupOffsetsRequest(
                groupID: "readers", topics: [.init(topicName: "orders", partitions: [.init()])])),
        Case([.group(.delete)], DeleteShareGroupOffsetsRequest(groupID: "readers")),
        Case([.group(.read)], ShareFetchRequest(groupID: "readers", memberID: "m")),
        Case(
            [.group(.read)],
            ShareAcknowledgeRequest(groupID: "readers", memberID: "m", shareSessionEpoch: 1)),
        Case(
            [.cluster(.clusterAction)],
            FindCoordinatorRequest(keyType: 2, coordinatorKeys: ["readers:\(KafkaUUID.zero):0"])),
        Case([.cluster(.clusterAction)], InitializeShareGroupStateRequest(stateOperations)),
        Case([.cluster(.clusterAction)], ReadShareGroupStateRequest(stateOperations)),
        Case([.cluster(.clusterAction)], WriteShareGroupStateRequest(stateOperations)),
        Case([.cluster(.clusterAction)], DeleteShareGroupStateRequest(stateOperations)),
        Case([.cluster(.clusterAction)], ReadShareGroupStateSummaryRequest(stateOperations)),
    ]
    private static let stateOperations = [
        ShareStateOperation(.read, .init(groupID: "readers", topicID: .zero, partition: 0))
    ]

    fileprivate static let transactions: [Case] = [
        Case(
            [.transaction(.write)],
            InitProducerIDRequest(transactionalID: "writer", transactionTimeoutMs: 1000)),
        Case([.cluster(.idempotentWrite)], InitProducerIDRequest(transactionalID: nil)),
        Case(
            [.transaction(.write), .topic(.write)], version: 3,
            AddPartitionsToTxnRequest(
                v3AndBelowTransactionalID: "writer",
                v3AndBelowTopics: [.init(name: "orders", partitions: [0])])),
        Case(
            [.cluster(.clusterAction)],
            AddPartitionsToTxnRequest(transactions: [
                .init(
                    transactionalID: "writer", topics: [.init(name: "orders", partitions: [0])])
            ])),
        Case(
            [.transaction(.write), .group(.read)],
            AddOffsetsToTxnRequest(transactionalID: "writer", groupID: "readers")),
        Case([.transaction(.write)], EndTxnRequest(transactionalID: "writer")),
        Case(
            [.transaction(.write), .group(.read), .topic(.read)], version: 4,
            TxnOffsetCommitRequest(
                transactionalID: "writer", groupID: "readers",
                topics: [.init(name: "orders", partitions: [.init(partitionIndex: 0)])])),
        Case(
            [.cluster(.clusterAction)],
            WriteTxnMarkersRequest(markers: [
                .init(topics: [.init(name: "orders", partitionIndexes: [0])])
            ])),
        Case(
            [.topic(.read)],
            DescribeProducersRequest(topics: [.init(name: "orders", partitionIndexes: [0])])),
        Case(
            [.transaction(.describe)], DescribeTransactionsRequest(transactionalIDs: ["writer"])),
        Case([.transaction(.describe)], isFilter: true, ListTransactionsRequest()),
    ]

    fileprivate static let admin: [Case] = [
        Case(
            [.topic(.create)],
            CreateTopicsRequest(topics: [
                .init(name: "orders", numPartitions: 1, replicationFactor: 1)
            ])),
        Case(
            [.cluster(.create)], isFilter: true,
            CreateTopicsRequest(topics: [
                .init(name: "orders", numPartitions: 1, replicationFactor: 1)
            ])),
        Case([.topic(.delete)], DeleteTopicsRequest(topics: [.init(name: "orders")])),
        Case(
            [.topic(.alter)],
            CreatePartitionsRequest(topics: [.init(name: "orders", count: 2, assignments: nil)])),
        Case(
            [.topic(.describeConfigs)],
            DescribeConfigsRequest(resources: [
                .init(resourceType: 2, resourceName: "orders", configurationKeys: nil)
            ])),
        Case(
            [.cluster(.describeConfigs)],
            DescribeConfigsRequest(resources: [
                .init(resourceType: 4, resourceName: "1", configurationKeys: nil)
            ])),
        Case(
            [.group(.describeConfigs)],
            DescribeConfigsRequest(resources: [
                .init(resourceType: 32, resourceName: "readers", configurationKeys: nil)
            ])),
        Case(
            [.topic(.alterConfigs)],
            AlterConfigsRequest(resources: [.init(resourceType: 2, resourceName: "orders")])),
        Case(
            [.topic(.alterConfigs)],
            IncrementalAlterConfigsRequest(resources: [
                .init(resourceType: 2, resourceName: "orders")
            ])),
        Case(
            [.cluster(.alterConfigs)],
            IncrementalAlterConfigsRequest(resources: [
                .init(resourceType: 8, resourceName: "1")
            ])),
        Case(
            [.group(.alterConfigs)],
            IncrementalAlterConfigsRequest(resources: [
                .init(resourceType: 32, resourceName: "readers")
            ])),
        Case([.cluster(.describeConfigs)], ListConfigResourcesRequest()),
        Case([.cluster(.alter)], UpdateFeaturesRequest()),
        Case([.cluster(.alter)], ElectLeadersRequest()),
        Case([.cluster(.alter)], AlterPartitionReassignmentsRequest()),
        Case([.cluster(.describe)], ListPartitionReassignmentsRequest()),
        Case([.cluster(.alter)], UnregisterBrokerRequest(brokerID: 9)),
        Case([.cluster(.alter)], UnregisterControllerRequest(controllerID: 9)),
        Case([.cluster(.describeConfigs)], DescribeClientQuotasRequest()),
        Case(
            [.cluster(.alterConfigs)],
            AlterClientQuotasRequest(entries: [
                .init(entity: [.init(entityType: "user", entityName: "u")])
            ])),
        Case([.cluster(.describe)], DescribeUserScramCredentialsRequest(users: nil)),
        Case(
            [.cluster(.alter)],
            AlterUserScramCredentialsRequest(deletions: [.init(name: "u", mechanism: 1)])),
        Case(
            [.cluster(.describe)],
            DescribeAclsRequest(resourceTypeFilter: 1, operation: 1, permissionType: 1)),
        Case([.cluster(.alter)], CreateAclsRequest(creations: [.init()])),
        Case(
            [.cluster(.alter)],
            DeleteAclsRequest(filters: [
                .init(
                    resourceTypeFilter: 2, resourceNameFilter: "none", operation: 1,
                    permissionType: 1)
            ])),
        Case([.cluster(.describe)], DescribeLogDirsRequest(topics: nil)),
        Case(
            [.cluster(.alter)],
            AlterReplicaLogDirsRequest(dirs: [
                .init(path: "/none", topics: [.init(name: "orders", partitions: [0])])
            ])),
        Case([.cluster(.describe)], DescribeQuorumRequest()),
        Case([.cluster(.alter)], AddRaftVoterRequest()),
        Case([.cluster(.alter)], RemoveRaftVoterRequest()),
    ]

    fileprivate static let nodes: [Case] = [
        Case([.cluster(.clusterAction)], VoteRequest()),
        Case([.cluster(.clusterAction)], BeginQuorumEpochRequest()),
        Case([.cluster(.clusterAction)], EndQuorumEpochRequest()),
        Case([.cluster(.clusterAction)], FetchSnapshotRequest()),
        Case([.cluster(.clusterAction)], UpdateRaftVoterRequest()),
        Case([.cluster(.clusterAction)], BrokerRegistrationRequest(brokerID: 9)),
        Case([.cluster(.clusterAction)], BrokerHeartbeatRequest(brokerID: 9)),
        Case([.cluster(.clusterAction)], AllocateProducerIDsRequest(brokerID: 9)),
        Case([.cluster(.clusterAction)], ControllerRegistrationRequest(controllerID: 9)),
        Case([.cluster(.clusterAction)], AlterPartitionRequest(brokerID: 9)),
        Case([.cluster(.clusterAction)], AssignReplicasToDirsRequest(brokerID: 9)),
        Case([.cluster(.clusterAction)], EnvelopeRequest()),
    ]
}
