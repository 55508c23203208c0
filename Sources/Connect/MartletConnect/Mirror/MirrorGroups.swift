import KafkaConfig
import KafkaProtocol
import KafkaText
import MartletClient

/// One discovery of the consumer groups whose offsets are translated. An error stays with its group
/// or coordinator, and removes no group from its task.
struct MirrorGroups {
    private let settings: MirrorSettings
    private let source: Admin
    private let current: [String]
    /// The errors of `refresh`. Each names its group or broker.
    private(set) var errors: [String] = []

    /// - Parameter current: the groups of the current tasks.
    init(_ settings: MirrorSettings, _ source: Admin, current: [String]) {
        self.settings = settings
        self.source = source
        self.current = current.filter(settings.follows)
    }

    /// Returns the groups, sorted.
    ///
    /// - Throws: `RetriableError` if the cluster is unreachable.
    mutating func refresh() async throws(RetriableError) -> [String] {
        let listed = try await list()
        let kept = errors.isEmpty ? await hidden(from: listed) : current
        return UTF8Set(listed.filter(settings.follows) + kept).sortedByBytes().filter { group in
            if group.commaSeparated == [group] { return true }
            errors.append(
                "cannot translate the offsets of group '\(group)', because a task's config cannot "
                    + "list an ID that is empty, has a comma, or starts or ends with whitespace. "
                    + "Match it in groups.exclude")
            return false
        }
    }

    /// Returns the groups that can have committed offsets, from the coordinators that respond.
    private mutating func list() async throws(RetriableError) -> [String] {
        let source = source
        let brokers = try await required("list the groups of cluster \(settings.source)") {
            () throws(ClientError) in try await source.describeCluster().nodes.map(\.id)
        }
        let replies = await source.each(brokers) { broker throws(ClientError) -> [String] in
            let response = try await source.send(ListGroupsRequest(), to: .broker(broker)).response
            guard response.errorCode == 0 else {
                throw .broker(KafkaError(code: response.errorCode), message: nil)
            }
            return response.groups.filter { !["connect", "share"].contains($0.protocolType) }
                .map(\.groupID)
        }
        var groups: [String] = []
        for (broker, reply) in replies.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            do throws(ClientError) { groups += try reply.get() } catch {
                errors.append(
                    "cannot list the groups of broker \(broker) in cluster \(settings.source): "
                        + "\(error)")
            }
        }
        return groups
    }

    /// Returns the current or named groups that are not listed, but are not known to be deleted.
    private mutating func hidden(from listed: [String]) async -> [String] {
        let source = source
        let named = settings.groups.names(missingFrom: listed).filter(settings.follows)
        let known = UTF8Set(listed)
        let missing = (current + named).filter { !known.contains($0) }
        let replies = await source.each(missing.map { UTF8Key($0) }) { group throws(ClientError) in
            try await source.listGroupOffsets(group.string).isEmpty
        }
        var kept: [String] = []
        for (key, isEmpty) in replies.sorted(by: { $0.key < $1.key }) {
            let group = key.string
            switch isEmpty {
            case .success(true), .failure(.broker(.groupIDNotFound, _)): break
            case .success(false): kept.append(group)
            case .failure(let error):
                let isDenied = error.kafkaError == .groupAuthorizationFailed
                errors.append(
                    error.report(
                        "cannot describe group \(group) in cluster \(settings.source)",
                        isDenied ? "Allow Describe on it, or add it to groups.exclude" : nil))
                if current.contains(group) { kept.append(group) }
            }
        }
        return kept
    }
}
