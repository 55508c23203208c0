import KafkaConfig
import MartletClient
import NodeStatus
import ToolSupport

/// `martlet tables rebuild`, `replay` and `resume`. The table's writer does the work, so the
/// command may be interrupted at any time.
struct TableRepair {
    static let rebuildOptions: [OptionSpec] = [
        .value(
            "--from", label: "connector|topic|snapshot",
            help: "The source of the rows. By default, a cdc table gets a new copy from its "
                + "connector, and any other is read from its topic. With snapshot, a cdc table "
                + "waits for a snapshot that you start."),
        .flag(
            "--allow-data-loss",
            help: "Read the topic although it no longer has the records of some rows."),
        .flag(
            "--force",
            help: "Change the connector although other consumers read the topic, or "
                + "its copy may lack rows."),
    ]
    private static let pollMs = 200, connectorCheckMs = 5000

    let table: TableOverview
    let options: ParsedOptions
    let cluster: AdminSession
    let console: Console

    /// Replaces the table's rows.
    func rebuild() throws -> Int32 {
        let isCapture = table.mode == TableSettings.Mode.cdc.rawValue
        switch options.value("--from") ?? (isCapture ? "connector" : "topic") {
        case "topic":
            try request(.rebuild(allowsDataLoss: options.has("--allow-data-loss"))) { _ in }
        case "snapshot" where isCapture:
            try request(.awaitSnapshot(ends())) { _ in
                console.error(
                    "Waiting for the connector's next snapshot of the table. Start it now.")
            }
        case "connector" where isCapture:
            try rebuildFromConnector()
        case let other:
            throw Failure.usage(
                "--from expects topic or, for a cdc table, connector or snapshot; got '\(other)'.")
        }
        console.print("The table \(table.table) has been rebuilt.")
        return try reportBadRecords()
    }

    private func rebuildFromConnector() throws {
        let lookup = try ConnectorLookup(options, cluster)
        let connector = try lookup.connector(of: table)
        try checkNotCompacted()
        if !options.has("--force") {
            try checkComplete(connector)
            if !connector.copies(table.topic) { try checkNoConsumers(connector) }
        }
        // The new config restarts a task that has failed.
        var check = Deadline(milliseconds: Self.connectorCheckMs)
        try request(.awaitSnapshot(ends())) {
            try connector.requestCopy(of: table.topic, token: $0)
        } watch: {
            guard check.hasPassed else { return }
            check = Deadline(milliseconds: Self.connectorCheckMs)
            guard case .idle(let reason) = lookup.states(of: [connector.name])[0] else { return }
            throw Failure(reason, remedy: "The rebuild continues once the connector runs.")
        }
    }

    /// A broker would reject the markers of a copy, and the connector would fail for all tables.
    private func checkNotCompacted() throws {
        let key = "cleanup.policy"
        guard try cluster.configs(of: table.topic)[key]?.contains("compact") == true else { return }
        throw Failure(
            "The topic \(table.topic) is compacted, so it cannot hold a connector's copy.",
            remedy: "Set \(key)=delete on it, or use --from snapshot or --from topic.")
    }

    /// A copy replaces all rows, so it must have them all.
    private func checkComplete(_ connector: RemoteConnector) throws {
        let isTolerant = connector.config["errors.tolerance"]?.javaTrimmed.lowercased() == "all"
        guard isTolerant || connector.hasTransforms else { return }
        throw Failure(
            "The connector \(connector.name) has \(isTolerant ? "errors.tolerance=all" : "transforms"), "
                + "so its copy may lack rows of the table.",
            remedy:
                "Remove that config, use --from snapshot or --from topic, or accept it with --force."
        )
    }

    /// Writes the bad records that now become rows.
    func replay() throws -> Int32 {
        console.print(try request(.replay) { _ in })
        return try reportBadRecords()
    }

    /// Continues a stopped table.
    func resume() throws -> Int32 {
        guard table.state == .stopped else {
            throw Failure("The table \(table.table) is \(table.state.rawValue), not stopped.")
        }
        let result = try request(.resume) { _ in }
        // Only the next record shows whether the table has another reason to stop.
        let after = try wait {
            $0.state == .stopped || $0.state == .running && $0.hasProgressed(table)
        }
        guard after.state != .stopped else {
            throw Failure("The table has stopped again. \(after.status?.lastError ?? "")")
        }
        console.print(result)
        return 0
    }

    private func reportBadRecords() throws -> Int32 {
        let count = try cluster.table(of: table.topic).status?.badRecords ?? 0
        guard count > 0 else { return 0 }
        console.error("The error table still has \(Formatting.count(count, "record")).")
        return 1
    }

    private func ends() throws -> [Int64] {
        let ends = table.partitions.compactMap(\.endOffset)
        guard !ends.isEmpty, ends.count == table.partitions.count else {
            throw Failure(
                "A partition of \(table.topic) has no leader.", remedy: "Try again later.")
        }
        return ends
    }

    /// A copy adds events that a consumer of plain change events may not expect.
    private func checkNoConsumers(_ connector: RemoteConnector) throws {
        let ids = table.partitions.indices.map {
            TopicPartition(topic: table.topic, partition: Int32($0))
        }
        let groups = try cluster.call { try await $0.listGroups() }
            .filter { $0.id != TableStatus.group && ["consumer", ""].contains($0.protocolType) }
        let reader = try groups.map(\.id).sorted().first { group in
            try cluster.call { try await $0.listGroupOffsets(group, ids) }.values
                .contains { $0.offset.rawValue >= 0 }
        }
        guard let reader else { return }
        throw Failure(
            "The group \(reader) reads \(table.topic) too. For this rebuild and from then on, the "
                + "connector \(connector.name) would write that topic to partition 0 only, with "
                + "truncate and message events that have no key.",
            remedy: "If its consumers can handle that, add --force. Otherwise give the table a "
                + "connector of its own with martlet tables capture, or use --from snapshot.")
    }

    /// Has the writer carry out an action, and returns its result.
    ///
    /// - Parameters:
    ///   - start: runs once the request is stored, and receives its ID.
    ///   - watch: runs repeatedly meanwhile, and throws if waiting is pointless.
    @discardableResult
    private func request(
        _ action: TableRequest.Action, start: (Int64) throws -> Void, watch: () throws -> Void = {}
    ) throws
        -> String
    {
        let id = max(Clocks.wall, (table.status?.request?.id ?? 0) + 1)
        try configure(.set(TableRequest(id: id, action).description))
        do { try start(id) } catch {
            try configure(.delete)
            throw error
        }
        let ended = try wait {
            if $0.status?.request?.id ?? 0 >= id { return true }
            try watch()
            return false
        }.status?.request
        guard let ended, ended.id == id else {
            throw Failure("A later request has replaced this one.")
        }
        try configure(.delete)
        if ended.isRefused { throw Failure(ended.result) }
        return ended.result
    }

    private func configure(_ change: ConfigChange) throws {
        let changes = [
            ConfigResource.topic(table.topic): [ConfigKey.martletTableRequest.name: change]
        ]
        _ = try cluster.call { try await $0.alterConfigs(changes) }.unwrapped { "Topic \($0.name)" }
    }

    private func wait(until isDone: (TableOverview) throws -> Bool) throws -> TableOverview {
        let deadline = Deadline(milliseconds: try options.integer("--timeout-ms") ?? .max)
        while true {
            let current = try cluster.table(of: table.topic)
            if try isDone(current) { return current }
            guard !deadline.hasPassed else {
                throw Failure(
                    "The writer has not finished yet; the table is \(current.state.rawValue).",
                    remedy: "It continues by itself. martlet tables --describe shows its progress.")
            }
            Clocks.pause(milliseconds: Self.pollMs)
        }
    }
}

extension TableOverview {
    /// Whether the table has no lag, or has committed records since another overview.
    fileprivate func hasProgressed(_ earlier: TableOverview) -> Bool {
        lagRecords == 0 || partitions.map(\.offset) != earlier.partitions.map(\.offset)
    }
}
