public import ClientCore
import KafkaProtocol
import KafkaText
public import KafkaWire

/// A streams group and its members (KIP-1071). Its offsets are managed like those of any group,
/// with `listGroupOffsets`, `alterGroupOffsets`, `deleteGroupOffsets` and `deleteGroups`.
public struct StreamsGroupDescription: Sendable, Hashable {
    /// An independently executed part of the topology.
    public struct Subtopology: Sendable, Hashable {
        @ComparedByBytes public var id: String
        public var sourceTopics: [String]
        public var repartitionSinkTopics: [String]
        public var repartitionSourceTopics: [String]
        public var changelogTopics: [String]
    }
    /// A subtopology's work on one partition.
    public struct Task: Sendable, Hashable, Comparable {
        @ComparedByBytes public var subtopology: String
        public var partition: Int32

        public static func < (a: Task, b: Task) -> Bool {
            (UTF8Key(a.subtopology), a.partition) < (UTF8Key(b.subtopology), b.partition)
        }
    }
    public struct Assignment: Sendable, Hashable {
        public var active: [Task]
        public var standby: [Task]
        public var warmup: [Task]
    }
    public struct Member: Sendable, Hashable {
        @ComparedByBytes public var id: String
        public var epoch: Int32
        @ComparedByBytes public var instanceID: String?
        public var rack: String?
        @ComparedByBytes public var clientID: String
        public var host: String
        @ComparedByBytes public var processID: String
        public var topologyEpoch: Int32
        /// The endpoint that serves the member's interactive queries.
        public var endpoint: BrokerAddress?
        public var tags: [String: String]
        /// The changelog offset that the member last reported for each task; `taskEndOffsets` has
        /// the changelogs' end offsets.
        public var taskOffsets: [Task: Offset]
        public var taskEndOffsets: [Task: Offset]
        public var assignment: Assignment
        public var target: Assignment
        /// Whether the member uses the classic protocol.
        public var isClassic: Bool
    }
    @ComparedByBytes public var id: String
    public var state: String
    public var epoch: Int32
    public var assignmentEpoch: Int32
    /// The epoch of the group's topology; `nil` until the first member has sent the topology.
    public var topologyEpoch: Int32?
    public var subtopologies: [Subtopology]
    public var members: [Member]
    /// The broker that coordinates the group.
    public var coordinator: BrokerID
    /// The task assignor; `nil` if the broker is too old to report it.
    public var assignor: String?
}

extension Admin {
    /// Describes streams groups, with their topologies and members.
    ///
    /// Canonically equivalent ids share one entry. To separate them, use
    /// ``describeStreamsGroups(exactIDs:)``.
    public func describeStreamsGroups(
        _ ids: [String]
    ) async -> [String: Result<StreamsGroupDescription, ClientError>] {
        Dictionary(merging: await describeStreamsGroups(exactIDs: ids))
    }

    /// Like ``describeStreamsGroups(_:)``, with one result for each id whose UTF-8 bytes differ.
    public func describeStreamsGroups(
        exactIDs ids: [String]
    ) async -> UTF8Dictionary<Result<StreamsGroupDescription, ClientError>> {
        await each(id: ids) { id throws(ClientError) in
            let request = StreamsGroupDescribeRequest(groupIDs: [id])
            return try await self.exchange(.group(id), { _ in request }) {
                reply throws(ClientError) in
                guard let group = reply.response.groups.first else {
                    throw .malformedResponse("the StreamsGroupDescribe response contains no group")
                }
                try ClientError.check(code: group.errorCode, group.errorMessage)
                return StreamsGroupDescription(
                    id: id, state: group.groupState, epoch: group.groupEpoch,
                    assignmentEpoch: group.assignmentEpoch, topologyEpoch: group.topology?.epoch,
                    subtopologies: (group.topology?.subtopologies ?? []).map { part in
                        .init(
                            id: part.subtopologyID, sourceTopics: part.sourceTopics,
                            repartitionSinkTopics: part.repartitionSinkTopics,
                            repartitionSourceTopics: part.repartitionSourceTopics.map(\.name),
                            changelogTopics: part.stateChangelogTopics.map(\.name))
                    }, members: group.members.map { .init($0) },
                    coordinator: reply.broker ?? .none, assignor: group.assignorName)
            }
        }
    }
}

extension StreamsGroupDescription.Member {
    fileprivate init(_ member: StreamsGroupDescribeResponse.Member) {
        self.init(
            id: member.memberID, epoch: member.memberEpoch, instanceID: member.instanceID,
            rack: member.rackID, clientID: member.clientID, host: member.clientHost,
            processID: member.processID, topologyEpoch: member.topologyEpoch,
            endpoint: member.userEndpoint.map { BrokerAddress(host: $0.host, port: $0.port) },
            tags: Dictionary(
                member.clientTags.map { ($0.key, $0.value) }, uniquingKeysWith: { $1 }),
            taskOffsets: Self.offsets(member.taskOffsets),
            taskEndOffsets: Self.offsets(member.taskEndOffsets),
            assignment: .init(member.assignment), target: .init(member.targetAssignment),
            isClassic: member.isClassic)
    }

    private static func offsets(
        _ reported: [StreamsGroupDescribeResponse.TaskOffset]
    ) -> [StreamsGroupDescription.Task: Offset] {
        Dictionary(
            reported.map {
                (.init(subtopology: $0.subtopologyID, partition: $0.partition), Offset($0.offset))
            }, uniquingKeysWith: { $1 })
    }
}

extension StreamsGroupDescription.Assignment {
    fileprivate init(_ reported: StreamsGroupDescribeResponse.Assignment) {
        self.init(
            active: Self.tasks(reported.activeTasks), standby: Self.tasks(reported.standbyTasks),
            warmup: Self.tasks(reported.warmupTasks))
    }

    private static func tasks(
        _ reported: [StreamsGroupDescribeResponse.TaskIDs]
    ) -> [StreamsGroupDescription.Task] {
        reported.flatMap { ids in
            ids.partitions.map { .init(subtopology: ids.subtopologyID, partition: $0) }
        }.sorted()
    }
}
