import ConnectCore
import KafkaText

/// The status of a connector or task, with the worker that runs it.
public struct AssignedStatus: Sendable, Equatable {
    public var status: RunStatus
    /// `HOST:PORT` of the worker.
    public var workerID: String
    /// The group generation in which it was assigned to the worker.
    public var generation: Int32
    /// The connector plugin's version.
    public var version: String?

    public init(
        _ status: RunStatus, workerID: String, generation: Int32 = 0, version: String? = nil
    ) {
        self.status = status
        self.workerID = workerID
        self.generation = generation
        self.version = version
    }
}

/// A record of the `status.storage.topic` topic, in Kafka Connect's format. A nil payload is a
/// tombstone.
public enum StatusRecord: Sendable, Equatable {
    case connector(String, AssignedStatus?)
    case task(TaskID, AssignedStatus?)
    /// A connector's active topic, with the task that first used it and the time in ms since the
    /// epoch.
    case topic(String, connector: String, found: (task: Int, atMs: Int64)?)

    private static let connectorPrefix = "status-connector-"
    private static let taskPrefix = "status-task-"
    private static let topicPrefix = "status-topic-"
    private static let separator = ":connector-"

    public var key: String {
        switch self {
        case .connector(let name, _): Self.connectorPrefix + name
        case .task(let id, _): "\(Self.taskPrefix)\(id)"
        case .topic(let topic, let connector, _):
            Self.topicPrefix + topic + Self.separator + connector
        }
    }

    /// The status of a connector or task; nil for a tombstone or a topic.
    var status: AssignedStatus? {
        switch self {
        case .connector(_, let status), .task(_, let status): status
        case .topic: nil
        }
    }

    /// The encoded value, or nil for a tombstone.
    public var value: [UInt8]? {
        switch self {
        case .connector(_, let status), .task(_, let status):
            status.map { PlainJSON.bytes(.map($0.fields)) }
        case .topic(let topic, let connector, let found):
            found.map { found in
                PlainJSON.bytes(
                    .map([
                        "topic": .map([
                            "name": .string(topic), "connector": .string(connector),
                            "task": .int64(Int64(found.task)),
                            "discoverTimestamp": .int64(found.atMs),
                        ])
                    ]))
            }
        }
    }

    /// Parses a record. Returns nil if it is malformed or unknown.
    public init?(key: String, value: [UInt8]?) {
        let map = value.flatMap { PlainJSON.value($0)?.map }
        if let name = key.rest(after: Self.connectorPrefix) {
            let status = map.flatMap(AssignedStatus.init)
            if value != nil, status == nil { return nil }
            self = .connector(name, status)
        } else if let text = key.rest(after: Self.taskPrefix), let id = TaskID(text: text) {
            let status = map.flatMap(AssignedStatus.init)
            if value != nil, status == nil { return nil }
            self = .task(id, status)
        } else if let text = key.rest(after: Self.topicPrefix),
            let place = text.unicodeScalars.firstRange(of: Self.separator.unicodeScalars)
        {
            let found = map?["topic"]?.map.flatMap { map in
                map["task"]?.integer.flatMap { Int(exactly: $0) }.map {
                    (task: $0, atMs: map["discoverTimestamp"]?.integer ?? 0)
                }
            }
            if value != nil, found == nil { return nil }
            self = .topic(
                String(text.unicodeScalars[..<place.lowerBound]),
                connector: String(text.unicodeScalars[place.upperBound...]),
                found: found)
        } else {
            return nil
        }
    }

    public static func == (a: StatusRecord, b: StatusRecord) -> Bool {
        a.key.hasSameBytes(as: b.key) && a.value == b.value
    }
}

extension AssignedStatus {
    fileprivate var fields: ConnectMap {
        [
            "state": .string(status.state.rawValue), "trace": APIBody.text(status.trace),
            "worker_id": .string(workerID), "generation": .int64(Int64(generation)),
            "version": APIBody.text(version),
        ]
    }

    fileprivate init?(_ fields: ConnectMap) {
        guard let state = fields["state"]?.string.flatMap(RunState.init(rawValue:)),
            let workerID = fields["worker_id"]?.string,
            let generation = fields["generation"]?.integer
        else { return nil }
        self.init(
            RunStatus(state, trace: fields["trace"]?.string), workerID: workerID,
            generation: Int32(clamping: generation), version: fields["version"]?.string)
    }
}
