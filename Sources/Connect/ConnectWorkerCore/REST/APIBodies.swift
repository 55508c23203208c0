public import ConnectCore

/// Builds REST response bodies with the same field names and structure as Kafka Connect's.
public enum APIBody {
    /// Returns the body of an error response.
    public static func error(_ error: APIError) -> ConnectValue {
        .map(["error_code": .int64(Int64(error.status)), "message": .string(error.message)])
    }

    /// Returns properties as an object, sorted by name.
    public static func properties(_ properties: [String: String]) -> ConnectValue {
        .map(
            ConnectMap(
                uniqueEntries: properties.sorted { $0.key < $1.key }.map {
                    .init(.string($0.key), .string($0.value))
                }))
    }

    static func texts(_ texts: [String]) -> ConnectValue { .array(texts.map { .string($0) }) }

    /// Returns a string value, or null for nil.
    static func text(_ text: String?) -> ConnectValue { text.map { .string($0) } ?? .null }

    /// Returns a connector's name, config, tasks and type.
    public static func connector(
        _ name: String, _ worker: WorkerCore, _ kind: ConnectorKind?,
        passwords: (_ config: [String: String]) -> PasswordKeys = { _ in PasswordKeys() }
    ) -> ConnectValue {
        let tasks = worker.taskConfigs(of: name) ?? []
        let config = worker.config(of: name) ?? [:]
        return .map([
            "name": .string(name),
            "config": properties(passwords(config).shown(config)),
            "tasks": .array(tasks.indices.map { task(TaskID(name, $0)) }),
            "type": .string(kind?.rawValue ?? "unknown"),
        ])
    }

    private static func task(_ id: TaskID) -> ConnectValue {
        .map(["connector": .string(id.connector), "task": .int64(Int64(id.number))])
    }

    /// Returns a connector's tasks with their configs.
    public static func tasks(_ name: String, _ configs: [[String: String]]) -> ConnectValue {
        .array(
            configs.enumerated().map { number, config in
                .map([
                    "id": task(TaskID(name, number)),
                    "config": properties(Secrets.shown(config)),
                ])
            })
    }

    /// Returns the status of a connector and its tasks.
    ///
    /// - Parameters:
    ///   - restarting: the connector and tasks to report as RESTARTING, regardless of their current
    ///     state.
    public static func status(
        _ name: String, _ status: ConnectorStatus, _ kind: ConnectorKind?,
        restarting: (connector: Bool, tasks: [Int]) = (false, [])
    ) -> ConnectValue {
        let shown = { (placed: AssignedStatus, isRestarting: Bool) -> ConnectMap in
            var placed = placed
            if isRestarting { placed.status = RunStatus(.restarting) }
            return state(placed)
        }
        return .map([
            "name": .string(name),
            "connector": .map(shown(status.connector, restarting.connector)),
            "tasks": .array(
                status.tasks.map { number, status in
                    let isRestarting = restarting.tasks.contains(number)
                    return taskStatus(number, shown(status, isRestarting))
                }),
            "type": .string(kind?.rawValue ?? "unknown"),
        ])
    }

    /// Returns the status of a task.
    public static func taskStatus(_ number: Int, _ status: AssignedStatus) -> ConnectValue {
        taskStatus(number, state(status))
    }

    private static func taskStatus(_ number: Int, _ state: ConnectMap) -> ConnectValue {
        var map: ConnectMap = ["id": .int64(Int64(number))]
        for entry in state.entries { map[entry.key] = entry.value }
        return .map(map)
    }

    private static func state(_ placed: AssignedStatus) -> ConnectMap {
        var map: ConnectMap = [
            "state": .string(placed.status.state.rawValue), "worker_id": .string(placed.workerID),
        ]
        if let trace = placed.status.trace { map["trace"] = .string(trace) }
        if let version = placed.version { map["version"] = .string(version) }
        return map
    }

    /// Returns the offsets of a source or sink.
    public static func offsets(
        _ offsets: [(partition: ConnectMap, offset: ConnectMap)]
    ) -> ConnectValue {
        .map([
            "offsets": .array(
                offsets.map { .map(["partition": .map($0.partition), "offset": .map($0.offset)]) })
        ])
    }

    // MARK: Validation

    /// Returns the result of a config validation.
    public static func check(_ check: ConfigCheck, of plugin: String) -> ConnectValue {
        .map([
            "name": .string(plugin), "error_count": .int64(Int64(check.errors.count)),
            "groups": texts(check.groups),
            "configs": .array(
                check.entries.map { entry in
                    .map([
                        "definition": entry.key.map(definition) ?? .null,
                        "value": .map([
                            "name": .string(entry.name), "value": text(entry.value),
                            "recommended_values": texts(entry.key?.recommended ?? []),
                            "errors": texts(entry.errors), "visible": .boolean(true),
                        ]),
                    ])
                }),
        ])
    }

    /// Returns the definition of a config key.
    public static func definition(_ shown: ConfigKeyInfo) -> ConnectValue {
        let key = shown.key.definition
        return .map([
            "name": .string(shown.name), "type": .string(key.type.name),
            "required": .boolean(shown.key.isRequired), "default_value": text(key.defaultValue),
            "importance": .string(key.importance.rawValue.uppercased()),
            "documentation": .string(key.documentation), "group": text(shown.group),
            "order_in_group": .int64(Int64(shown.order)), "width": .string(shown.width.rawValue),
            "display_name": .string(shown.key.displayName),
            "dependents": .array([]),
        ])
    }
}
