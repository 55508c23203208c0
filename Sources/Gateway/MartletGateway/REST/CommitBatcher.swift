import ClientCore
import KafkaText
import KafkaWire
import Logging
import MartletClient
import RESTCore

/// Batches the auto-commits of manually assigned instances. They are not group members, so one
/// request can commit for all of a user's instances in a group (ADR 22).
actor CommitBatcher {
    /// A consumer group ID together with the credentials of the user who commits to it.
    struct Group: Hashable, Sendable {
        let id: UTF8Key
        let login: BasicCredentials?
    }

    /// The maximum number of partitions per request. Its offsets form one batch in the
    /// coordinator's log, whose size is limited.
    private static let maxPartitions = 1000
    private let users: Users
    private let log: Logger
    /// The instances that take part in each group's next commit.
    private var waiting: [Group: [ConsumerInstance]] = [:]
    private var inFlight: [Group: Task<Void, Never>] = [:]

    init(_ users: Users, log: Logger) {
        self.users = users
        self.log = log
    }

    /// Adds an instance to its group's next commit. The first instance added determines the delay.
    func add(_ instance: ConsumerInstance, after delay: Duration) {
        let group = instance.group
        if waiting[group] == nil {
            Task {
                // The sleep cannot throw, because this task is never cancelled.
                try? await Task.sleep(for: delay)
                await settle(group)
                begin(group)
            }
        }
        waiting[group, default: []].append(instance)
    }

    /// Waits for the group's in-flight commit, if any.
    func settle(_ group: Group) async { await inFlight[group]?.value }

    private func begin(_ group: Group) {
        let instances = waiting.removeValue(forKey: group) ?? []
        inFlight[group] = Task {
            var given: [[TopicPartition: CommittedOffset]] = []
            for instance in instances { given.append(await instance.joinBatchedCommit()) }
            let all = given.reduce(into: [:]) { all, offsets in all.merge(offsets) { $1 } }
            let done = await commit(all, for: group)
            for (instance, offsets) in zip(instances, given) {
                await instance.recordCommitted(offsets.filter { done.contains($0.key) })
            }
            inFlight[group] = nil
        }
    }

    /// Commits offsets and returns the partitions that succeeded. The others are retried after
    /// their next read.
    private func commit(
        _ offsets: [TopicPartition: CommittedOffset], for group: Group
    ) async -> Set<TopicPartition> {
        var done: Set<TopicPartition> = []
        var failure: (any Error)?
        var rest = offsets[...]
        while !rest.isEmpty {
            let part = Dictionary(uniqueKeysWithValues: Array(rest.prefix(Self.maxPartitions)))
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
        if let failure {
            log.info("Consumer instances of \(group.id) failed to commit offsets: \(failure)")
        }
        return done
    }
}
