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
        .flag("--force", help: "Change the connector although other consumers read the topic."),
    ]
    private static let pollMs = 200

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
            let connector = try ConnectorLookup(options, cluster).connector(of: table)
            if !connector.copies(table.topic), !options.has("--force") {
                try checkNoConsumers(connector)
            }
            try request(.awaitSnapshot(ends())) {
                try connector.requestCopy(of: table.topic, token: $0)
            }
        case let other:
            throw Failure.usage(
                "--from expects topic or, for a cdc table, connector or snapshot; got '\(other)'.")
        }
        console.print("The table \(table.table) has been rebuilt.")
        return try reportBadRecords()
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
        console.print(try request(.resume) { _ in })
        // Only the next record shows whether the table has another reason to stop.
        let after = try wait {
            $0.state == .stopped || $0.state == .running && $0.hasProgressed(table)
        }
        guard after.state == .stopped else { return 0 }
        throw Failure("The table has stopped again. \(after.status?.lastError ?? "")")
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
    /// - Parameter start: runs once the request is stored, and receives its ID.
    @discardableResult
    private func request(_ action: TableRequest.Action, start: (Int64) throws -> Void) throws
        -> String
    {
        let id = max(Clocks.wall, (table.status?.request?.id ?? 0) + 1)
        try configure(.set(TableRequest(id: id, action).description))
        do { try start(id) } catch {
            try configure(.delete)
            throw error
        }
        let ended = try wait { $0.status?.request?.id ?? 0 >= id }.status?.request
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

    private func wait(until isDone: (TableOverview) -> Bool) throws -> TableOverview {
        let deadline = Deadline(milliseconds: try options.integer("--timeout-ms") ?? .max)
        while true {
            let current = try cluster.table(of: table.topic)
            if isDone(current) { return current }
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
