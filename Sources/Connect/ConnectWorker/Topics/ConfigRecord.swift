import KafkaText
import ConnectCore

/// A record of the topic `config.storage.topic`, in the bytes of Kafka Connect.
public enum ConfigRecord: Sendable, Equatable {
    /// A connector's config; nil once it is deleted.
    case connector(String, [String: String]?)
    /// The config of a task, which counts from the next `commit` on.
    case task(TaskID, [String: String])
    /// All tasks of a connector have been written: so many.
    case commit(String, tasks: Int)
    /// Nil once the connector is deleted.
    case target(String, TargetState?)
    /// Tasks of a source that were fenced, for exactly-once sources.
    case fencing(String, tasks: Int)
    case sessionKey(SessionKey)
    case restart(String, includesTasks: Bool, onlyFailed: Bool)
    /// Another level for a logger of all workers.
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

    /// Whether only the leader may write it. Others write what a person asks of any worker.
    public var isLeaders: Bool {
        switch self {
        case .target, .logger: false
        default: true
        }
    }

    /// Nil for a tombstone.
    public var value: [UInt8]? {
        switch self {
        case .connector(_, nil), .target(_, nil): nil
        case .connector(_, let config?), .task(_, let config):
            PlainJSON.bytes(.map(["properties": APIBody.properties(config)]))
        case .commit(_, let count): PlainJSON.bytes(.map(["tasks": .int64(Int64(count))]))
        case .target(_, let state?):
            // Workers before Kafka 3.5 know no stopped connectors.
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

    /// Reads a record; nil for one that Kafka's worker would leave out, too.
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
    /// The records by which all workers learn of the change, in their order.
    public var records: [ConfigRecord] {
        switch self {
        case .connector(let name, let config, let target):
            // A new connector must not start before it is known that it should not.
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

/// With which workers sign what they ask of each other (KIP-507).
public struct SessionKey: Sendable, Equatable {
    public var key: [UInt8]
    /// In Java's words, `HmacSHA256`.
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
    /// What follows a beginning; nil for another beginning, or nothing after it.
    func rest(after prefix: String) -> String? {
        guard hasBytePrefix(prefix), utf8.count > prefix.utf8.count else { return nil }
        return String(decoding: utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }
}

extension TaskID {
    /// Reads `name-0`.
    init?(text: String) {
        let scalars = text.unicodeScalars
        guard let dash = scalars.lastIndex(of: "-"), dash > scalars.startIndex,
            let number = Int(String(scalars[dash...].dropFirst())), number >= 0
        else { return nil }
        self.init(String(scalars[..<dash]), number)
    }
}

extension ConnectMap {
    /// The texts under `properties`; null values are left out, as they say nothing.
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
