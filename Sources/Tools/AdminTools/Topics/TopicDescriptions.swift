import KafkaText
import MartletClient
import ToolSupport

/// `martlet topics --describe`.
enum TopicDescriptions {
    static func run(_ options: ParsedOptions, _ cluster: AdminSession, _ console: Console) throws {
        let found = try fetch(options, cluster)
        let configs = try cluster.configs(of: found.map { .topic($0.name) }) { _, entry in
            !entry.isDefault || entry.name == "min.insync.replicas"
        }
        let live = Set(try cluster.call { try await $0.describeCluster().nodes }.map(\.id))
        let moves = try reassignments(cluster)
        let topics = found.map { topic in
            TopicReport(
                topic: topic, configs: configs[.topic(topic.name)] ?? [], reassignments: moves)
        }
        if options.has("--json") {
            console.print(JSONValue.array(topics.map(\.json)).description)
            return
        }
        for topic in topics { show(topic, options, live, console) }
    }

    private static func show(
        _ report: TopicReport, _ options: ParsedOptions, _ live: Set<BrokerID>,
        _ console: Console
    ) {
        let isFiltered = TopicsTool.reports.contains(where: options.has)
        let onlyOverrides = options.has("--topics-with-overrides")
        if !isFiltered, !onlyOverrides || report.configs.contains(where: { !$0.isDefault }) {
            console.print(report.line)
        }
        guard !onlyOverrides else { return }
        for partition in report.topic.partitions
        where !isFiltered || matches(partition, report, options, live) {
            console.print(report.line(of: partition))
        }
    }

    /// Returns whether the partition matches a given filter option, such as
    /// `--under-replicated-partitions`.
    private static func matches(
        _ partition: TopicDescription.Partition, _ report: TopicReport, _ options: ParsedOptions,
        _ live: Set<BrokerID>
    ) -> Bool {
        let minimum = report.minInSyncReplicas
        let inSync = partition.inSyncReplicas.count
        return options.has("--under-replicated-partitions")
            && report.replicationFactor(of: partition) > inSync
            || options.has("--unavailable-partitions")
                && !(partition.leader.map(live.contains) ?? false)
            || options.has("--under-min-isr-partitions")
                && (partition.leader == nil || inSync < minimum)
            || options.has("--at-min-isr-partitions") && inSync == minimum
    }

    private static func fetch(
        _ options: ParsedOptions, _ cluster: AdminSession
    ) throws -> [TopicDescription] {
        let mustExist = !options.has("--if-exists")
        if let text = options.value("--topic-id") {
            guard let id = KafkaUUID(text) else {
                throw Failure(
                    "'\(text)' is not a valid topic ID.",
                    remedy: "A topic ID has 22 characters of URL-safe Base64.")
            }
            if id != .zero { return try fetch(id, cluster, mustExist: mustExist) }
        }
        let names = try TopicsTool.names(options, cluster, mustExist: mustExist)
        guard !names.isEmpty else { return [] }
        let limit: Int32 =
            try options.integer("--partition-size-limit-per-response", 1...Int32.max) ?? 2000
        return try details(names, limit, cluster)
    }

    private static func fetch(
        _ id: KafkaUUID, _ cluster: AdminSession, mustExist: Bool
    ) throws -> [TopicDescription] {
        let name: String
        do { name = try cluster.call { try await $0.describeTopic(id: id).name } } catch let error
            as ClientError
        {
            guard [.unknownTopicID, .unknownTopicOrPartition].contains(error.kafkaError) else {
                throw error
            }
            guard mustExist else { return [] }
            throw Failure("TopicId '\(id)' does not exist as expected")
        }
        return try details([name], 2000, cluster)
    }

    private static func details(
        _ names: [String], _ limit: Int32, _ cluster: AdminSession
    ) throws -> [TopicDescription] {
        try cluster.call {
            try await $0.describeTopicDetails(names, partitionsPerAnswer: limit)
        }.unwrapped { $0 }.values.sorted { $0.name < $1.name }
    }

    /// Returns the reassignments in progress, or none if the cluster does not support listing them.
    private static func reassignments(
        _ cluster: AdminSession
    ) throws -> [TopicPartition: OngoingReassignment] {
        do { return try ReassignmentQueries(cluster).ongoing() } catch let error as ClientError {
            guard case .unsupportedRequest = error else { throw error }
            return [:]
        }
    }
}
