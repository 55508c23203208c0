import AdminTools
import BrokerCore
import ClusterController
import Foundation
import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire
import LogStorage
import MartletClient
import PosixFiles
import RemoteLog
import TieredStorage
import ToolSupport

/// `martlet remote-storage restore-topic`.
struct TopicRestoreCommand {
    static let verb = "restore-topic"
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .value("--topic", label: "topic", help: "The topic in the store."),
            .value(
                "--topic-id", label: "id",
                help: "Its ID, if the store has several topics with that name."),
            .value("--as", label: "topic", help: "The name of the restored topic, if it differs."),
            .value(
                "--until", label: "YYYY-MM-DDThh:mm:ss.sss",
                help: "End each partition before its first batch with a later timestamp. The time "
                    + "is in UTC unless it ends with an offset."),
            .flag(
                "--abandoned",
                help: "Restore the records of each partition that were abandoned last, as by an "
                    + "unclean election or a restore of the cluster."),
            .value(
                "--replication-factor", label: "count",
                help: "The number of replicas. The default is that of the stored topic."),
            .value(
                "--topic-config", label: "key=value",
                help: "A config that overrides the stored topic's. May be repeated.",
                isRepeatable: true),
            .value(
                ExpiredRecords.option, label: "keep|delete",
                help: "Required if the topic's retention would delete restored records at once: "
                    + "keep makes its retention unlimited."),
            .flag(
                RestoredOffsets.skipOption,
                help: "Do not restore the offsets that groups had in the deleted topic."),
            .flag("--dry-run", help: "Print the plan and check it, but change nothing."),
        ]
    /// The number of polls within which a change of the metadata reaches the store and brokers.
    private static let metadataPolls = 60
    private static let pollSeconds = 0.5
    /// The stored configs under which the topic would not be writable or not be uploaded.
    private static let droppedConfigs = [
        ConfigKey.martletReadOnly.name, ConfigKey.remoteLogCopyDisable.name,
    ]

    private let store: NodeStore
    private let options: ParsedOptions
    private let console: Console
    private let cluster: AdminSession
    private let sourceName: String

    /// Restores the topic, and returns once all of its partitions serve their records.
    static func run(_ store: NodeStore, _ options: ParsedOptions, _ console: Console) throws {
        guard let name = options.value("--topic") else {
            throw Failure.usage("\(verb) requires --topic.")
        }
        let cluster = try AdminSession(options, id: verb)
        defer { cluster.close() }
        try Self(
            store: store, options: options, console: console, cluster: cluster, sourceName: name
        ).run()
    }

    private func run() throws {
        let untilMs = try options.value("--until").map(TimeArguments.dateTime) ?? .max
        let expiredRecords: ExpiredRecords? = try options.choice(ExpiredRecords.option)
        let overrides = try configOverrides()
        let survey = try currentSurvey()
        let source = try RestoreSource.choose(
            named: sourceName, id: options.value("--topic-id"), in: survey, store)
        var random = SystemRandomNumberGenerator()
        let name = options.value("--as") ?? sourceName
        let id = KafkaUUID.random(using: &random)
        let restore: TopicRestore = try store.run { client, done in
            let restore = TopicRestore(source.topic, in: survey, as: name, id: id, client)
            restore.plan(untilMs: untilMs, isAbandoned: options.has("--abandoned")) {
                done($0.map { restore })
            }
        }
        let tail =
            options.has("--abandoned")
            ? LiveTopic.Tail() : try LiveTopic.tail(of: restore, untilMs: untilMs, cluster)
        let isWhole = !restore.report.logs.isEmpty && !options.has("--until")
        guard isWhole || restore.partitions.contains(where: { !$0.segments.isEmpty }) else {
            throw Failure(
                "The store has no such records of topic \(sourceName).",
                remedy: tail.missing.isEmpty
                    ? "martlet remote-storage describe lists the stored records."
                    : TopicRestoreVerdict.uploadRemedy)
        }
        var topic = try newTopic(restore, overrides)
        try create(topic, id: id, validateOnly: true)
        var verdict = TopicRestoreVerdict(
            restore, tail, options, effectiveConfigs(of: topic, survey))
        printPlan(restore, source)
        try verdict.checkUploads()
        try verdict.apply(expiredRecords, to: &topic)
        for warning in verdict.warnings { console.error("Warning: \(warning).") }
        try perform(restore, as: topic, verdict)
    }

    private func perform(
        _ restore: TopicRestore, as topic: NewTopic, _ verdict: TopicRestoreVerdict
    )
        throws
    {
        let offsets = RestoredOffsets(restore, options, cluster, console)
        offsets.printPlan()
        console.flush()
        try offsets.check()
        let isDryRun = options.has("--dry-run")
        if !isDryRun {
            try store.run { _, done in restore.write(makeFile: Self.temporaryFile, then: done) }
            // Clients may have created the topic meanwhile, and started transactions in it.
            try create(topic, id: restore.id, validateOnly: true)
        }
        let transactions = try InterruptedTransactions(of: restore, cluster)
        for warning in transactions.warnings { console.error("Warning: \(warning).") }
        guard !isDryRun else { return }
        try transactions.abort()
        try create(topic, id: restore.id, validateOnly: false)
        let unrestoredGroups = offsets.commit()
        console.print(
            "Created topic \(topic.name). Waiting for its leaders, which continue without this "
                + "command and log problems as remote-resume-failed.")
        console.flush()
        try awaitLeaders(restore)
        console.print(try verdict.conclusion(unrestoredGroups: unrestoredGroups))
    }

    // MARK: The source

    /// Reads the store, after it has recorded a deletion that has only just happened.
    private func currentSurvey() throws -> StoreSurvey {
        let clusterID = try cluster.call { try await $0.describeCluster() }.clusterID
        var survey = try store.survey()
        guard let owner = survey.objects.newestOwner,
            try store.run({ $0.loadOwner(owner, then: $1) }).clusterID == clusterID
        else {
            throw Failure(
                "The remote store \(store.location) does not belong to cluster \(clusterID).",
                remedy: "Pass the file of one of that cluster's nodes with --config.")
        }
        for _ in 0..<Self.metadataPolls {
            // The topics are listed after the survey, so that a missing one was deleted.
            guard survey.awaitsDeletion(ofTopic: sourceName, live: try topicIDs()) else { break }
            Thread.sleep(forTimeInterval: Self.pollSeconds)
            survey = try store.survey()
        }
        return survey
    }

    private func topicIDs() throws -> Set<KafkaUUID> {
        Set(try cluster.call { try await $0.listTopics(includingInternal: true) }.map(\.id))
    }

    private static func temporaryFile() throws(FileError) -> any StorageFile {
        let path = FileManager.default.temporaryDirectory.path + "/martlet-\(UUID())"
        let files = PosixFileSystem()
        let file = try files.open(path, .create)
        try files.remove(path)
        return file
    }

    // MARK: The new topic

    private func configOverrides() throws(Failure) -> [String: String] {
        let overrides = ClientOptions.pairs(options.values("--topic-config"))
        let key = ConfigKey.remoteStorageEnable.name
        if let value = overrides[key], value.lowercased() != "true" {
            throw Failure(
                "--topic-config \(key)=\(value) is not possible, because a restored topic reads "
                    + "its records from the remote store.", remedy: "Omit that config.")
        }
        return overrides
    }

    private func newTopic(
        _ restore: TopicRestore, _ overrides: [String: String]
    ) throws(Failure) -> NewTopic {
        let isCompacted = restore.partitions.contains { $0.source?.isBackup == true }
        let lossless = [
            "cleanup.policy": isCompacted ? "compact" : "delete", "retention.ms": "-1",
            "retention.bytes": "-1",
        ]
        var configs = restore.definition?.configs ?? lossless
        for key in Self.droppedConfigs { configs[key] = nil }
        configs.merge(overrides) { $1 }
        configs[RestoredTopic.key] =
            RestoredTopic(source: sourceName, id: restore.id, leaderEpoch: restore.leaderEpoch)
            .description
        var factor = restore.definition?.partitions.first.map { Int16(clamping: $0.replicas.count) }
        if let text = options.value("--replication-factor") {
            guard let number = Int16(text), number > 0 else {
                throw Failure.usage("--replication-factor expects a count, not '\(text)'.")
            }
            factor = number
        }
        return NewTopic(
            restore.name, partitions: Int32(restore.partitions.count), replicationFactor: factor,
            configs: configs)
    }

    private func create(_ topic: NewTopic, id: KafkaUUID, validateOnly: Bool) throws {
        let results = try cluster.call {
            try await $0.createTopics([topic], validateOnly: validateOnly)
        }
        guard case .failure(let error)? = results[topic.name] else { return }
        guard error.kafkaError == .topicAlreadyExists else { throw error.failure }
        // The client repeats a request whose response was lost.
        if try topicIDs().contains(id) { return }
        let count = (try? LiveTopic(topic.name, cluster))?.offsetCount
        let content = count.map { " It has up to \(Formatting.count($0, "record"))." } ?? ""
        throw Failure(
            "Topic \(topic.name) exists.\(content)",
            remedy: "Choose another name with --as. Deleting the topic destroys its records, so to "
                + "reuse its name, stop its clients and save those records first.")
    }

    private func awaitLeaders(_ restore: TopicRestore) throws {
        for selection in restore.partitions {
            let name = TopicPartition(topic: restore.name, partition: selection.partition)
            let end = try endOffset(of: name, topicID: restore.id)
            guard end < selection.endOffset else { continue }
            throw Failure(
                "Partition \(name) ends at offset \(end) instead of \(selection.endOffset).",
                remedy: "Check that the brokers use \(store.location) and have "
                    + "\(ConfigKey.martletRemoteResumeEnable)=true. Then save any records that "
                    + "clients have written to the topic, delete it, and repeat the restore.")
        }
    }

    /// Waits without a limit, because the leader of a compacted partition downloads all of it.
    private func endOffset(of name: TopicPartition, topicID: KafkaUUID) throws -> Offset {
        var hasWarned = false
        for attempt in 0... {
            do {
                let results = try cluster.call { try await $0.listOffsets([name: .latest]) }
                switch results[name] {
                case .success(let found)?: return found.offset ?? .zero
                case .failure(let error)? where !error.isTransient: throw error.failure
                default: break
                }
                if attempt > Self.metadataPolls, try !topicIDs().contains(topicID) { break }
            } catch let error as ClientError where error.isTransient {
                if !hasWarned {
                    console.error("Warning: still waiting for \(name): \(error.cause)")
                }
                hasWarned = true
            }
            Thread.sleep(forTimeInterval: Self.pollSeconds)
        }
        throw Failure("Topic \(name.topic) was deleted during the restore.")
    }

    // MARK: Output

    private func printPlan(_ restore: TopicRestore, _ source: RestoreSource) {
        let size = RestoreSource.size(of: restore.partitions.flatMap(\.segments))
        let method = restore.sharesSegments ? "stay where they are" : "are copied"
        console.print(
            "Topic \(sourceName) (\(restore.source.id)) as \(restore.name): \(size) \(method).")
        if let dating = source.dating { console.print(dating) }
        let rows = restore.partitions.map {
            let size = RestoreSource.size(of: $0.segments)
            return ["\($0.partition)", "\($0.startOffset)", "\($0.endOffset)", size]
        }
        console.write("\n" + TextColumns.table(["PARTITION", "START", "END", "SIZE"], rows) + "\n")
    }

    private func effectiveConfigs(
        of topic: NewTopic, _ survey: StoreSurvey
    ) -> EffectiveTopicConfigs {
        var defaults = store.config.staticConfigs
        for case .configRecord(let record) in survey.backup?.records ?? []
        where record.resourceName.isEmpty {
            defaults[record.name] = record.value
        }
        let settings = ControllerSettings(nodeID: 0, clusterID: "", staticConfigs: defaults)
        return Controller(image: .empty, settings: settings)
            .topicConfigs(overriddenBy: ConfigSet(topic.configs))
    }
}
