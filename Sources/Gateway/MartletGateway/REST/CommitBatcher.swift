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

    /// Offsets to commit, with the IDs of the topics that they were read from, where known.
    struct Offsets: Sendable {
        var offsets: [TopicPartition: CommittedOffset] = [:]
        var topicIDs: [TopicPartition: KafkaUUID] = [:]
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
            var given: [Offsets] = []
            for instance in instances { given.append(await instance.joinBatchedCommit()) }
            var rest = Array(zip(instances, given))
            while !rest.isEmpty { rest = await commit(rest, for: group) }
            inFlight[group] = nil
        }
    }

    /// Commits the instances' offsets together. Returns the instances that must wait for another
    /// commit, because they have read another topic of the same name.
    private func commit(_ parts: [(ConsumerInstance, Offsets)], for group: Group) async
        -> [(ConsumerInstance, Offsets)]
    {
        var all = Offsets()
        var topics: UTF8Dictionary<KafkaUUID> = [:]
        var included: [(ConsumerInstance, Offsets)] = []
        var postponed: [(ConsumerInstance, Offsets)] = []
        for (instance, part) in parts {
            guard part.topicIDs.allSatisfy({ topics[$0.key.topic] ?? $0.value == $0.value }) else {
                postponed.append((instance, part))
                continue
            }
            included.append((instance, part))
            for (id, topicID) in part.topicIDs { topics[id.topic] = topicID }
            all.offsets.merge(part.offsets) { $1 }
            all.topicIDs.merge(part.topicIDs) { $1 }
        }
        let done = await send(all, for: group)
        for (instance, part) in included {
            await instance.recordCommitted(part.offsets.filter { done.contains($0.key) })
        }
        return postponed
    }

    /// Commits offsets and returns the partitions that succeeded. The others are retried after
    /// their next read.
    private func send(_ all: Offsets, for group: Group) async -> Set<TopicPartition> {
        var done: Set<TopicPartition> = []
        var failure: (any Error)?
        var rest = all.offsets[...]
        while !rest.isEmpty {
            let part = Dictionary(uniqueKeysWithValues: Array(rest.prefix(Self.maxPartitions)))
            rest = rest.dropFirst(part.count)
            do {
                let results = try await users.acting(for: group.login) { @Sendable in
                    try await $0.admin().alterGroupOffsets(
                        group.id.string, part, topicIDs: all.topicIDs)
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
