import KafkaText
package import KafkaWire

/// How workers share connectors: the value of `connect.protocol`, each of which understands those
/// after it (KIP-415, KIP-507).
package enum WorkerProtocol: String, Sendable, CaseIterable {
    /// Workers keep what they have through a rebalance, and sign what they tell each other.
    case sessioned
    /// The same without signatures.
    case compatible
    /// Each rebalance stops everything.
    case eager

    /// By this name the group chooses it.
    var name: String { self == .eager ? "default" : rawValue }
    var version: Int16 {
        switch self {
        case .eager: 0
        case .compatible: 1
        case .sessioned: 2
        }
    }
    /// What a worker with this setting can take part in, best first.
    var offered: [WorkerProtocol] { Self.allCases.filter { $0.version <= version } }

    init?(name: String) {
        guard let found = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = found
    }
}

/// What the leader tells a worker by SyncGroup, in the bytes of Kafka Connect.
package struct WorkerAssignment: Sendable, Equatable {
    /// The leader has read less of the config topic than others, and assigns nothing yet.
    package var isOutdated = false
    package var leaderID = ""
    /// Where the leader's REST API is.
    package var leaderURL = ""
    /// How far the leader has read the config topic.
    package var configOffset: Int64 = -1
    /// What is new; all that there is with `eager`.
    package var given = WorkerShare()
    package var revoked = WorkerShare()
    /// Milliseconds until the group is to share again; 0 for never.
    package var delayMs: Int32 = 0

    package init() {}

    package func encoded(for kind: WorkerProtocol) throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        writer.write(kind.version)
        writer.write(Int16(isOutdated ? 1 : 0))
        try writer.write(leaderID, compact: false)
        try writer.write(leaderURL, compact: false)
        writer.write(configOffset)
        try writer.write(given)
        if kind != .eager {
            try writer.write(revoked)
            writer.write(delayMs)
        }
        return writer.toArray()
    }

    package init(_ bytes: [UInt8]) throws(WireError) {
        // Bytes have no padding.
        var reader = unsafe WireReader(bytes.span.bytes)
        let version = try reader.readInt16()
        guard version >= 0 else { throw .unsupportedVersion(version) }
        isOutdated = try reader.readInt16() != 0
        leaderID = try reader.readString(compact: false)
        leaderURL = try reader.readString(compact: false)
        configOffset = try reader.readInt64()
        // Later fields may be missing.
        if reader.remaining > 0 { given = try reader.readShare() }
        if reader.remaining > 0 { revoked = try reader.readShare() }
        if reader.remaining >= 4 { delayMs = try reader.readInt32() }
    }
}

/// What a worker tells the leader by JoinGroup, in the bytes of Kafka Connect.
package struct WorkerMetadata: Sendable, Equatable {
    /// Where its REST API is.
    package var url: String
    /// How far it has read the config topic.
    package var configOffset: Int64
    /// What it has; nil before the first assignment.
    package var allocation: WorkerAssignment?

    package init(url: String, configOffset: Int64, allocation: WorkerAssignment?) {
        self.url = url
        self.configOffset = configOffset
        self.allocation = allocation
    }

    package func encoded(for kind: WorkerProtocol) throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        writer.write(kind.version)
        try writer.write(url, compact: false)
        writer.write(configOffset)
        if kind != .eager {
            var bytes: [UInt8]?
            if let allocation { bytes = try allocation.encoded(for: kind) }
            writer.write(bytes, compact: false)
        }
        return writer.toArray()
    }

    package init(_ bytes: [UInt8]) throws(WireError) {
        // Bytes have no padding.
        var reader = unsafe WireReader(bytes.span.bytes)
        let version = try reader.readInt16()
        guard version >= 0 else { throw .unsupportedVersion(version) }
        url = try reader.readString(compact: false)
        configOffset = try reader.readInt64()
        if reader.remaining >= 4, let bytes = try reader.readNullableBytes(compact: false) {
            allocation = try WorkerAssignment(bytes)
        }
    }
}

/// In a list of tasks, the connector itself.
private let connectorNumber: Int32 = -1

extension WireWriter {
    fileprivate mutating func write(_ share: WorkerShare) throws(WireError) {
        let tasks = Dictionary(grouping: share.tasks, by: { UTF8Key($0.connector) })
        let names = UTF8Set(Array(share.connectors) + tasks.keys.map(\.string)).sortedByBytes()
        writeArrayCount(names.count, compact: false)
        for name in names {
            try write(name, compact: false)
            var numbers = (tasks[UTF8Key(name)] ?? []).map { Int32($0.number) }.sorted()
            if share.connectors.contains(name) { numbers.insert(connectorNumber, at: 0) }
            writeArrayCount(numbers.count, compact: false)
            for number in numbers { write(number) }
        }
    }
}

extension WireReader {
    fileprivate mutating func readShare() throws(WireError) -> WorkerShare {
        var share = WorkerShare()
        let count = try readArrayCount(compact: false, minimumElementSize: 6) ?? 0
        for _ in 0..<count {
            let name = try readString(compact: false)
            for number: Int32 in try readIntegers(compact: false) {
                if number == connectorNumber {
                    share.connectors.insert(name)
                } else {
                    share.tasks.insert(TaskID(name, Int(number)))
                }
            }
        }
        return share
    }
}
