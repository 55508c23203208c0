import ConnectWorkerCore
import KafkaProtocol
import KafkaWire
import Logging
import MartletClient

/// One discovery of the partitions to replicate, which also creates and updates the remote topics.
///
/// An error stays with its topic or job. A partition is assigned only while it exists in the target
/// and may be written, because a failed write would stop all of its task's topics, or create the
/// topic with default configs. An error in the source removes no partition from its task.
struct MirrorTopics {
    private let settings: MirrorSettings
    private let clients: MirrorClients
    /// The partition counts of the topics of the current tasks.
    private let current: [String: Int32]
    /// The errors of `refresh`, starting with those that keep records from being copied. Each names
    /// its topic or job.
    private(set) var errors: [String] = []

    /// - Parameter current: the partitions of the current tasks.
    init(_ settings: MirrorSettings, _ clients: MirrorClients, current: [TopicPartition]) {
        self.settings = settings
        self.clients = clients
        self.current = Dictionary(
            current.map { ($0.topic, $0.partition + 1) }, uniquingKeysWith: max)
    }

    private func remote(_ topic: String) -> String {
        settings.replicationPolicy.remoteTopic(topic, of: settings.source)
    }

    /// Updates the remote topics, and returns the sorted partitions to replicate.
    ///
    /// - Throws: `RetriableError` if a cluster's topics cannot be listed.
    mutating func refresh() async throws(RetriableError) -> [TopicPartition] {
        let source = clients.source
        let listed = try await required("list the topics of cluster \(settings.source)") {
            () throws(ClientError) in try await source.listTopics()
        }
        let names = listed.map(\.name)
        let candidates = names + current.keys + settings.topics.names(missingFrom: names)
        let omitted = try await omittedPromotions(among: names)
        let selected = Set(candidates).subtracting(omitted).filter(isSelected).sorted()
        guard !selected.isEmpty else { return [] }
        var (counts, hidden) = try await describe(selected)
        for topic in try await circling(counts.keys.sorted(), listed) { counts[topic] = nil }
        let existing = try await findRemote(&counts)
        let new = counts.filter { existing[$0.key] == nil }
        counts = await grow(counts.filter { existing[$0.key] != nil }, from: existing)
        let old = counts.keys.filter { !hidden.contains($0) }.sorted()
        let created = await create(new.filter { !hidden.contains($0.key) })
        counts.merge(created) { $1 }
        var sync = MirrorSync(settings, clients)
        if settings.syncsConfigs { await sync.syncConfigs(of: old) }
        if settings.syncsACLs { await sync.syncACLs(of: Set(old + created.keys)) }
        for topic in await unwritable(counts.keys.sorted()) { counts[topic] = nil }
        errors += sync.errors
        return counts.sorted { $0.key < $1.key }.flatMap { topic, count in
            (0..<count).map { TopicPartition(topic: topic, partition: $0) }
        }
    }

    /// A regular expression does not select a topic that would be copied into one of the worker's
    /// own internal topics.
    private func isSelected(_ topic: String) -> Bool {
        let isInternal = WorkerView.current?.storageTopics.contains(remote(topic)) == true
        return settings.mirrors(topic) && (!isInternal || settings.topics.contains(topic))
    }

    // MARK: Source

    /// Reports and returns the requested topics that were promoted from the target, but would not
    /// return to it under their names.
    private mutating func omittedPromotions(
        among topics: [String]
    ) async throws(RetriableError) -> [String] {
        guard settings.replicationPolicy.kind != .prefix else { return [] }
        let suspects = topics.filter { topic in
            settings.isRequested(topic) && (!isSelected(topic) || remote(topic) != topic)
                && current[topic] == nil
        }
        let rollback = MirrorRollback(
            settings: settings, source: clients.source, target: clients.target)
        let omitted = try await required("describe cluster \(settings.target)") {
            () throws(ClientError) in try await rollback.promoted(among: suspects.sorted())
        }
        errors += omitted.map { topic in
            let reason =
                if settings.replicationPolicy.isInternal(topic) {
                    "its name is that of an internal topic. Add it to topics.exclude"
                } else if !settings.isRollback {
                    "the flow is not a rollback. \(MirrorRollback.usePolicy)"
                } else if topic.matchesAny(settings.topicsExclude) {
                    "the default of topics.exclude matches it. Set that key, which may be empty"
                } else {
                    "it would overwrite the target's own state. Add it to topics.exclude"
                }
            return "promoted topic \(topic) does not return to cluster \(settings.target), because "
                + reason
        }
        return omitted
    }

    /// Returns the partition counts of the source topics that have not been deleted. Those that
    /// cannot be described are `hidden`, and keep their current count.
    private mutating func describe(
        _ topics: [String]
    ) async throws(RetriableError) -> (counts: [String: Int32], hidden: Set<String>) {
        let source = clients.source
        let replies = try await required("describe the topics of cluster \(settings.source)") {
            () throws(ClientError) in try await source.describeTopics(topics)
        }
        var counts: [String: Int32] = [:]
        var hidden: Set<String> = []
        for topic in topics {
            do throws(ClientError) {
                counts[topic] = Int32(try replies.reply(for: topic).partitions.count)
            } catch {
                guard error.kafkaError != .unknownTopicOrPartition else { continue }
                errors.append(
                    error.report(
                        "cannot describe topic \(topic) in cluster \(settings.source)",
                        error.isDenial ? "Allow Read on it, or add it to topics.exclude" : nil))
                counts[topic] = current[topic]
                hidden.insert(topic)
            }
        }
        return (counts, hidden)
    }

    /// Returns the topics in which the flow would read its own output. Heartbeats are selected
    /// without a user's choice, so omitting them is not an error.
    private mutating func circling(
        _ topics: [String], _ listed: [TopicListing]
    ) async throws(RetriableError) -> [String] {
        let found = try await MirrorCircles(settings: settings, clients: clients)
            .errors(among: topics, listed: listed, current: Set(current.keys))
        errors += topics.filter { !settings.replicationPolicy.isHeartbeats($0) }
            .compactMap { found[$0] }
        return topics.filter { found[$0] != nil }
    }

    // MARK: Target

    /// Returns the partition counts of the existing remote topics, by source topic. Removes from
    /// `counts` the topics whose remote topic may exist, but cannot be described.
    private mutating func findRemote(
        _ counts: inout [String: Int32]
    ) async throws(RetriableError) -> [String: Int32] {
        let target = clients.target
        let topics = counts.keys.sorted()
        let names = topics.map(remote)
        let output = clients.output
        let replies = try await required("describe the topics of cluster \(settings.target)") {
            () throws(ClientError) -> [String: Result<TopicDescription, ClientError>] in
            let replies = try await target.describeTopics(names)
            // An admin principal of its own may be allowed only to create topics.
            let denied = names.filter {
                replies[$0] == .failure(.broker(.topicAuthorizationFailed, message: nil))
            }
            return denied.isEmpty
                ? replies : replies.merging(try await output.describeTopics(denied)) { $1 }
        }
        var existing: [String: Int32] = [:]
        for (topic, name) in zip(topics, names) {
            do throws(ClientError) {
                existing[topic] = Int32(try replies.reply(for: name).partitions.count)
            } catch {
                // The creation reports an invalid name with its reason.
                if [.unknownTopicOrPartition, .invalidTopicException].contains(error.kafkaError) {
                    continue
                }
                errors.append(
                    error.report(
                        "cannot describe topic \(name) in cluster \(settings.target)",
                        error.isDenial ? writeRemedy(topic) : nil))
                existing[topic] = error.isDenial ? nil : current[topic]
                counts[topic] = existing[topic]
            }
        }
        return existing
    }

    private func writeRemedy(_ topic: String) -> String {
        "Allow Write on it, or add \(topic) to topics.exclude"
    }

    /// Creates the remote topics whose source configs can be read. Returns the created ones of
    /// `counts`.
    private mutating func create(_ counts: [String: Int32]) async -> [String: Int32] {
        var sync = MirrorSync(settings, clients)
        let configs = await sync.sourceConfigs(of: counts.keys.sorted(), areNew: true)
        errors += sync.errors
        let topics = configs.keys.sorted()
        let factor = Int16(clamping: settings.replicationFactor)
        let requests = topics.map { topic in
            NewTopic(
                remote(topic), partitions: counts[topic],
                replicationFactor: factor == -1 ? nil : factor, configs: configs[topic] ?? [:])
        }
        let target = clients.target
        let replies = await results(for: requests.map(\.name)) { () throws(ClientError) in
            try await target.createTopics(requests)
        }
        var created: [String: Int32] = [:]
        for topic in topics {
            do throws(ClientError) {
                _ = try replies.reply(for: remote(topic))
                created[topic] = counts[topic]
            } catch {
                // If the topic has just appeared, the next attempt finds its partition count.
                if error.kafkaError == .topicAlreadyExists { created[topic] = current[topic] }
                errors.append(
                    error.report(
                        "cannot create topic \(remote(topic)) in cluster \(settings.target)",
                        error.creationRemedy(.replicationFactor)
                            ?? "Create it, or add \(topic) to topics.exclude"))
            }
        }
        if !created.isEmpty {
            let names = created.keys.sorted().joined(separator: ", ")
            MirrorClients.log.info("mirroring \(created.count) new topics: \(names)")
        }
        return created
    }

    /// Adds the missing partitions. Returns `counts`, reduced to the partitions that now exist.
    private mutating func grow(
        _ counts: [String: Int32], from existing: [String: Int32]
    ) async -> [String: Int32] {
        let short = counts.filter { $0.value > existing[$0.key] ?? 0 }
        let request = Dictionary(short.map { (remote($0.key), $0.value) }, uniquingKeysWith: max)
        let target = clients.target
        let replies = await results(for: Array(request.keys)) { () throws(ClientError) in
            try await target.createPartitions(request)
        }
        var counts = counts
        for (topic, count) in short.sorted(by: { $0.key < $1.key }) {
            do throws(ClientError) { try replies.reply(for: remote(topic)) } catch {
                counts[topic] = existing[topic]
                errors.append(
                    error.report(
                        "cannot grow topic \(remote(topic)) in cluster \(settings.target) to "
                            + "\(count) partitions, so only its first \(existing[topic] ?? 0) are "
                            + "mirrored",
                        error.isDenial ? "Allow Alter on it, or add the partitions" : nil))
            }
        }
        return counts
    }

    /// Returns the topics whose remote topic the tasks' producers may not write to (KIP-430). If
    /// that is unknown, the topic stays assigned and its task reports any error.
    private mutating func unwritable(_ topics: [String]) async -> [String] {
        guard !topics.isEmpty, !settings.hasTransforms else { return [] }
        var request = MetadataRequest(topics: topics.map { .init(name: remote($0)) })
        request.allowAutoTopicCreation = false
        request.includeTopicAuthorizedOperations = true
        let reply = try? await clients.output.send(request, to: .any, versions: 8...Int16.max)
        let write: Int32 = 1 << 4
        let names = (reply?.response.topics ?? []).filter { topic in
            // A broker that does not report permissions returns none, not even Describe.
            let operations = topic.topicAuthorizedOperations
            return topic.errorCode == KafkaError.topicAuthorizationFailed.code
                || topic.errorCode == 0 && operations > 0 && operations & write == 0
        }.compactMap(\.name)
        let denied = topics.filter { names.contains(remote($0)) }
        errors += denied.map { topic in
            "cannot write to topic \(remote(topic)) in cluster \(settings.target). "
                + writeRemedy(topic)
        }
        return denied
    }
}

/// Returns the results of a request on several items. If the whole request fails, each item has its
/// error. Sends no request without items.
func results<Key: Hashable, Value>(
    for items: [Key], _ request: () async throws(ClientError) -> [Key: Result<Value, ClientError>]
) async -> [Key: Result<Value, ClientError>] {
    guard !items.isEmpty else { return [:] }
    do { return try await request() } catch {
        return Dictionary(items.map { ($0, .failure(error)) }) { first, _ in first }
    }
}

extension Dictionary {
    /// Returns an item's value, or throws its error. An omitted item is an error too.
    func reply<Success>(for item: Key) throws(ClientError) -> Success
    where Value == Result<Success, ClientError> {
        guard let reply = self[item] else { throw .malformedResponse("the response omits it") }
        return try reply.get()
    }
}
