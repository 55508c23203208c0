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
        try await find(listing.id, type: listing.type, admin)
    }

    private static func find(
        _ id: String, type: String, _ admin: Admin
    ) async throws(ClientError) -> GroupView {
        switch type.lowercased() {
        case "share": GroupView(try await admin.describeShareGroups([id]).result(id))
        case "streams": GroupView(try await admin.describeStreamsGroups([id]).result(id))
        default: GroupView(try await admin.describeGroups([id]).result(id))
        }
    }

    /// Describes many groups, of any types.
    static func find(
        _ listings: [GroupListing], _ admin: Admin
    ) async -> UTF8Dictionary<Result<GroupView, ClientError>> {
        let byType = UTF8Dictionary(grouping: listings) { $0.type.lowercased() }
        let ids = listings.filter { !["share", "streams"].contains($0.type.lowercased()) }.map(\.id)
        var views = await admin.describeGroups(exactIDs: ids).mapValues { $0.map(GroupView.init) }
        for (id, result) in await admin.describeShareGroups(
            exactIDs: byType["share"]?.map(\.id) ?? [])
        {
            views[id] = result.map(GroupView.init)
        }
        for (id, result) in await admin.describeStreamsGroups(
            exactIDs: byType["streams"]?.map(\.id) ?? [])
        {
            views[id] = result.map(GroupView.init)
        }
        return views
    }

    /// Returns a group as `listGroups` would, apart from its protocol type; nil if it is not
    /// listed. All groups are listed only if no coordinator describes this one.
    static func listing(of id: String, _ admin: Admin) async throws(ClientError) -> GroupListing? {
        for type in ["consumer", "share", "streams"] {
            do {
                let view = try await find(id, type: type, admin)
                // Before version 6, DescribeGroups reports an unknown group as dead.
                guard view.state != "Dead" else { continue }
                return GroupListing(id: id, type: view.type, state: view.state)
            } catch {
                if error.isRetriable { throw error }
            }
        }
        return try await admin.listGroups().first { $0.id.hasSameBytes(as: id) }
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
    /// Returns the progress of many groups. A group that was deleted or hidden after it was listed
    /// has none.
    func progress(
        ofAll groups: [GroupListing]
    ) async throws(ClientError) -> UTF8Dictionary<GroupProgress> {
        var found = UTF8Dictionary<GroupProgress>()
        for (id, result) in await progressResults(groups) {
            do { found[id] = try result.get() } catch {
                guard [.groupIDNotFound, .groupAuthorizationFailed].contains(error.kafkaError)
                else { throw error }
                found[id] = GroupProgress()
            }
        }
        return found
    }

    /// Returns the progress of each group, or the error of querying it.
    func progressResults(
        _ groups: [GroupListing]
    ) async -> UTF8Dictionary<Result<GroupProgress, ClientError>> {
        let ids = groups.filter { $0.type.lowercased() != "share" }.map(\.id)
        var results = await listGroupOffsets(exactIDs: ids).mapValues { result in
            result.map { GroupProgress(offsets: $0.mapValues(\.offset.rawValue)) }
        }
        let shares = await each(groups.filter { $0.type.lowercased() == "share" }) {
            group throws(ClientError) in try await self.progress(group)
        }
        for (group, result) in shares { results[group.id] = result }
        return results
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
