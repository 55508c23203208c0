import ClientCore
import KafkaText
import KafkaWire
import Logging
import MartletClient
import RESTCore

/// The automatic commits of instances that were assigned their partitions. They are no members, so
/// one request can speak for all that a user has in a group (ADR 22).
actor JointCommits {
    /// A group, as one user reads for it.
    struct Group: Hashable, Sendable {
        let id: UTF8Key
        let login: Login?
    }

    /// The offsets of a request are one batch of the coordinator's log, which has a limit.
    private static let mostPartitions = 1000
    private let users: Users
    private let log: Logger
    /// Who takes part in the next commit of a group.
    private var waiting: [Group: [ConsumerInstance]] = [:]
    private var underWay: [Group: Task<Void, Never>] = [:]

    init(_ users: Users, log: Logger) {
        self.users = users
        self.log = log
    }

    /// Has the instance take part in the next commit of its group; the first to come says when.
    func add(_ instance: ConsumerInstance, after delay: Duration) {
        let group = instance.group
        if waiting[group] == nil {
            Task {
                // Nobody cancels it.
                try? await Task.sleep(for: delay)
                await settle(group)
                begin(group)
            }
        }
        waiting[group, default: []].append(instance)
    }

    /// Returns once no offsets that instances of the group have given so far are on their way.
    func settle(_ group: Group) async { await underWay[group]?.value }

    private func begin(_ group: Group) {
        let instances = waiting.removeValue(forKey: group) ?? []
        underWay[group] = Task {
            var given: [[TopicPartition: CommittedOffset]] = []
            for instance in instances { given.append(await instance.takePartInCommit()) }
            let all = given.reduce(into: [:]) { all, offsets in all.merge(offsets) { $1 } }
            let done = await commit(all, for: group)
            for (instance, offsets) in zip(instances, given) {
                await instance.noteCommitted(offsets.filter { done.contains($0.key) })
            }
            underWay[group] = nil
        }
    }

    /// The partitions that are committed. The others are tried again after their next read.
    private func commit(
        _ offsets: [TopicPartition: CommittedOffset], for group: Group
    ) async -> Set<TopicPartition> {
        var done: Set<TopicPartition> = []
        var failure: (any Error)?
        var rest = offsets[...]
        while !rest.isEmpty {
            let part = Dictionary(uniqueKeysWithValues: Array(rest.prefix(Self.mostPartitions)))
            rest = rest.dropFirst(part.count)
            do {
                let results = try await users.acting(for: group.login) { @Sendable in
                    try await $0.admin().alterGroupOffsets(group.id.string, part)
                }
                for (id, result) in results {
                    switch result {
                    case .success: done.insert(id)
                    case .failure(let error): failure = error
                    }
                }
            } catch { failure = error }
        }
        if let failure { log.info("consumer instances of \(group.id) did not commit: \(failure)") }
        return done
    }
}
