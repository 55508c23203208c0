import BlockingAdmin
import KafkaText
import MartletClient

/// A group that has committed offsets or assigned partitions in one topic.
struct TopicConsumer: Sendable {
    let group: GroupListing
    /// The number of members that have partitions of the topic.
    let members: Int
    let rows: [GroupLag.Row]
    /// The reason why the lag is unknown.
    let problem: String?

    /// The unread records in the topic; nil if unknown or if nothing is committed.
    var lag: Int64? {
        let lags = rows.compactMap(\.lag)
        return problem != nil || lags.isEmpty ? nil : lags.reduce(0, +)
    }
}

extension GroupLag {
    /// Returns the groups that consume a topic, among those that the user may describe.
    func consumers(of topic: ClusterSnapshot.Topic) async throws -> [TopicConsumer] {
        let admin = clients.admin
        let name = topic.name
        let groups = try await admin.listGroups()
        let commits = try await admin.progress(ofAll: groups)
        let views = await GroupView.find(groups.filter { $0.state != "Empty" }, admin)
        let found = try groups.map { group in
            var progress = commits[group.id] ?? GroupProgress()
            progress.offsets = progress.offsets.filter { $0.key.topic == name }
            return (group, progress, try Self.members(of: views[group.id], reading: name))
        }.filter { !$0.1.offsets.isEmpty || $0.2 > 0 }
        let bounds = await bounds(found.map(\.1.offsets))
        return found.map { group, progress, members in
            let (rows, problem) = bounds.rows(progress)
            return TopicConsumer(group: group, members: members, rows: rows, problem: problem)
        }
    }

    private static func members(
        of view: Result<GroupView, ClientError>?, reading topic: String
    ) throws(ClientError) -> Int {
        do {
            return try view?.get().members.count { $0.assignment.contains { $0.topic == topic } }
                ?? 0
        } catch {
            guard [.groupIDNotFound, .groupAuthorizationFailed].contains(error.kafkaError) else {
                throw error
            }
            return 0
        }
    }
}
