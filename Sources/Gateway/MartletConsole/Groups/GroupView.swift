import KafkaText
import MartletClient

/// The description that all group types have in common.
struct GroupView: Sendable {
    struct Member: Sendable {
        let id: String
        let instanceID: String?
        let clientID: String
        let host: String
        let epoch: Int32?
        let assignment: [TopicPartition]
        /// The task IDs, such as `0_3`. Streams groups only.
        var tasks: [String] = []
    }
    let id: String
    let type: String
    let state: String
    let assignor: String
    let epoch: Int32?
    /// The group coordinator's broker ID, which is not known for streams groups.
    let coordinator: BrokerID?
    let members: [Member]
    /// The subtopologies of a streams group; empty for other group types.
    var topology: [StreamsGroupDescription.Subtopology] = []

    /// - Throws: `ClientError` if the group cannot be described.
    static func find(
        _ listing: GroupListing, _ admin: Admin
    ) async throws(ClientError) -> GroupView {
        switch listing.type.lowercased() {
        case "share":
            return GroupView(try await admin.describeShareGroups([listing.id]).result(listing.id))
        case "streams":
            return GroupView(
                try await admin.describeStreamsGroups([listing.id]).result(listing.id))
        default:
            return GroupView(try await admin.describeGroups([listing.id]).result(listing.id))
        }
    }

    private init(_ group: GroupDescription) {
        id = group.id
        type = group.type
        state = group.state
        assignor = group.assignor
        epoch = group.epoch
        coordinator = group.coordinator == .none ? nil : group.coordinator
        members = group.members.map {
            Member(
                id: $0.id, instanceID: $0.instanceID, clientID: $0.clientID, host: $0.host,
                epoch: $0.epoch, assignment: $0.assignment)
        }
    }

    private init(_ group: ShareGroupDescription) {
        id = group.id
        type = "Share"
        state = group.state
        assignor = group.assignor
        epoch = group.epoch
        coordinator = group.coordinator == .none ? nil : group.coordinator
        members = group.members.map {
            Member(
                id: $0.id, instanceID: nil, clientID: $0.clientID, host: $0.host, epoch: $0.epoch,
                assignment: $0.assignment)
        }
    }

    private init(_ group: StreamsGroupDescription) {
        id = group.id
        type = "Streams"
        state = group.state
        assignor = ""
        epoch = group.epoch
        coordinator = nil
        topology = group.subtopologies
        let sources = Dictionary(
            group.subtopologies.map { ($0.id, $0.sourceTopics + $0.repartitionSourceTopics) },
            uniquingKeysWith: { $1 })
        members = group.members.map { member in
            Member(
                id: member.id, instanceID: member.instanceID, clientID: member.clientID,
                host: member.host, epoch: member.epoch,
                assignment: member.assignment.active.flatMap { task in
                    (sources[task.subtopology] ?? []).map {
                        TopicPartition(topic: $0, partition: task.partition)
                    }
                },
                tasks: member.assignment.active.map { "\($0.subtopology)_\($0.partition)" })
        }
    }

    var json: JSONObject {
        [
            "id": .string(id), "type": .string(type), "state": .string(state),
            "assignor": .string(assignor), "epoch": .integer(epoch),
            "coordinator": .integer(coordinator?.rawValue), "members": .integer(members.count),
            "topology": .array(
                topology.map { part -> JSONValue in
                    .object([
                        "id": .string(part.id), "sources": .strings(part.sourceTopics),
                        "repartitionSources": .strings(part.repartitionSourceTopics),
                        "repartitionSinks": .strings(part.repartitionSinkTopics),
                        "changelogs": .strings(part.changelogTopics),
                    ])
                }),
        ]
    }
}

/// How far a group has consumed its partitions.
struct GroupProgress: Sendable {
    /// The next offset that the group will read, for each partition that has one.
    var offsets: [TopicPartition: Int64] = [:]
    /// The lags that the broker reports for a share group, which omit finished records.
    var shareLags: [TopicPartition: Int64] = [:]
}

extension Admin {
    /// Returns a group's progress, or none if it was deleted or hidden after it was listed.
    func progressIfExists(_ group: GroupListing) async throws(ClientError) -> GroupProgress {
        do { return try await progress(group) } catch {
            guard [.groupIDNotFound, .groupAuthorizationFailed].contains(error.kafkaError) else {
                throw error
            }
            return GroupProgress()
        }
    }

    /// Returns a group's progress.
    func progress(_ group: GroupListing) async throws(ClientError) -> GroupProgress {
        guard group.type.lowercased() == "share" else {
            let committed = try await listGroupOffsets(group.id)
            return GroupProgress(offsets: committed.mapValues(\.offset.rawValue))
        }
        let found = try await listShareGroupOffsets(group.id)
        return GroupProgress(
            offsets: found.mapValues(\.start.rawValue), shareLags: found.compactMapValues(\.lag))
    }
}
