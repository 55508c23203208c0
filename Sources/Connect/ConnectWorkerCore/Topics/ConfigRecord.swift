import ConnectCore
import KafkaText

/// A record of the `config.storage.topic` topic, in Kafka Connect's format.
public enum ConfigRecord: Sendable, Equatable {
    /// A connector's config; nil once it is deleted.
    case connector(String, [String: String]?)
    /// A task's config, which takes effect with the next `commit`.
    case task(TaskID, [String: String])
    /// Marks a connector's task configs as complete, and gives their count.
    case commit(String, tasks: Int)
    /// A connector's target state; nil once the connector is deleted.
    case target(String, TargetState?)
    /// An exactly-once source's task count, written after its earlier tasks were fenced.
    case fencing(String, tasks: Int)
    case sessionKey(SessionKey)
    case restart(String, includesTasks: Bool, onlyFailed: Bool)
    /// A log level change for all workers.
    case logger(String, level: String)

    private enum Prefix {
        static let connector = "connector-"
        static let task = "task-"
        static let commit = "commit-"
        static let target = "target-state-"
        static let fencing = "tasks-fencing-"
        static let sessionKey = "session-key"
        static let restart = "restart-connector-"
        static let logger = "logger-cluster-"
    }

    public var key: String {
        switch self {
        case .connector(let name, _): Prefix.connector + name
        case .task(let id, _): "\(Prefix.task)\(id)"
        case .commit(let name, _): Prefix.commit + name
        case .target(let name, _): Prefix.target + name
        case .fencing(let name, _): Prefix.fencing + name
        case .sessionKey: Prefix.sessionKey
        case .restart(let name, _, _): Prefix.restart + name
        case .logger(let name, _): Prefix.logger + name
        }
    }

    /// Whether only the leader may write the record. Any worker writes the others on a user's
    /// request.
    public var isLeaderOnly: Bool {
        switch self {
        case .target, .logger: false
        default: true
        }
    }

    /// The encoded value, or nil for a tombstone.
    public var value: [UInt8]? {
        switch self {
        case .connector(_, nil), .target(_, nil): nil
        case .connector(_, let config?), .task(_, let config):
            PlainJSON.bytes(.map(["properties": APIBody.properties(config)]))
        case .commit(_, let count): PlainJSON.bytes(.map(["tasks": .int64(Int64(count))]))
        case .target(_, let state?):
            // Write STOPPED as PAUSED in `state`, because workers before Kafka 3.5 do not support
            // it. Newer workers read `state.v2`.
            PlainJSON.bytes(
                .map([
                    "state": .string((state == .stopped ? .paused : state).rawValue),
                    "state.v2": .string(state.rawValue),
                ]))
        case .fencing(_, let count): PlainJSON.bytes(.map(["task-count": .int64(Int64(count))]))
        case .sessionKey(let key): PlainJSON.bytes(.map(key.fields))
        case .restart(_, let includesTasks, let onlyFailed):
            PlainJSON.bytes(
                .map([
                    "include-tasks": .boolean(includesTasks), "only-failed": .boolean(onlyFailed),
                ]))
        case .logger(_, let level): PlainJSON.bytes(.map(["level": .string(level)]))
        }
    }

    /// Parses a record. Returns nil for one that Kafka's worker would also ignore.
    public init?(key: String, value: [UInt8]?) {
        let map = value.flatMap { PlainJSON.value($0)?.map }
        if let name = key.rest(after: Prefix.target) {
            guard value != nil else {
                self = .target(name, nil)
                return
            }
            let text = map?["state.v2"]?.string ?? map?["state"]?.string
            guard let state = text.flatMap(TargetState.init(rawValue:)) else { return nil }
            self = .target(name, state)
        } else if let name = key.rest(after: Prefix.connector) {
            if value != nil, map?.properties == nil { return nil }
            self = .connector(name, map?.properties)
        } else if let name = key.rest(after: Prefix.fencing), let count = map?.count("task-count") {
            self = .fencing(name, tasks: count)
        } else if let text = key.rest(after: Prefix.task), let id = TaskID(text: text),
            let config = map?.properties
        {
            self = .task(id, config)
        } else if let name = key.rest(after: Prefix.commit), let count = map?.count("tasks") {
            self = .commit(name, tasks: count)
        } else if key == Prefix.sessionKey, let key = map.flatMap(SessionKey.init) {
            self = .sessionKey(key)
        } else if let name = key.rest(after: Prefix.restart), let map {
            self = .restart(
                name, includesTasks: map["include-tasks"]?.boolean ?? false,
                onlyFailed: map["only-failed"]?.boolean ?? false)
        } else if let name = key.rest(after: Prefix.logger), let level = map?["level"]?.string {
            self = .logger(name, level: level)
        } else {
            return nil
        }
    }
}

extension ConfigChange {
    /// The records that publish the change to all workers, in order.
    public var records: [ConfigRecord] {
        switch self {
        case .connector(let name, let config, let target):
            // Write the target state first, so that a new paused or stopped connector does not
            // start.
            (target == .started ? [] : [.target(name, target)]) + [.connector(name, config)]
        case .tasks(let name, let configs):
            configs.enumerated().map { .task(TaskID(name, $0), $1) }
                + [.commit(name, tasks: configs.count)]
        case .target(let name, .stopped): [.commit(name, tasks: 0), .target(name, .stopped)]
        case .target(let name, let state): [.target(name, state)]
        case .removed(let name): [.connector(name, nil), .target(name, nil)]
        }
    }
}

/// The key with which workers sign their requests to each other (KIP-507).
public struct SessionKey: Sendable, Equatable {
    public var key: [UInt8]
    /// The algorithm's Java name, such as `HmacSHA256`.
    public var algorithm: String
    /// Milliseconds since the epoch.
    public var createdMs: Int64

    public init(key: [UInt8], algorithm: String = "HmacSHA256", createdMs: Int64) {
        self.key = key
        self.algorithm = algorithm
        self.createdMs = createdMs
    }
}

extension String {
    /// Returns the part after `prefix`, or nil if the prefix does not match or nothing follows it.
    func rest(after prefix: String) -> String? {
        guard hasBytePrefix(prefix), utf8.count > prefix.utf8.count else { return nil }
        return String(decoding: utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }
}

extension TaskID {
    /// Parses a string such as `name-0`.
    init?(text: String) {
        let scalars = text.unicodeScalars
        guard let dash = scalars.lastIndex(of: "-"), dash > scalars.startIndex,
            let number = Int(String(scalars[dash...].dropFirst())), number >= 0
        else { return nil }
        self.init(String(scalars[..<dash]), number)
    }
}

extension ConnectMap {
    /// The string values under `properties`. Null values are omitted.
    fileprivate var properties: [String: String]? {
        self["properties"]?.map.map { map in
            Dictionary(
                map.entries.compactMap { entry in
                    guard let name = entry.key.string, let text = entry.value.string else {
                        return nil
                    }
                    return (name, text)
                }, uniquingKeysWith: { $1 })
        }
    }

    fileprivate func count(_ name: String) -> Int? {
        self[name]?.integer.flatMap { Int(exactly: $0) }.flatMap { $0 >= 0 ? $0 : nil }
    }
}
