import KafkaText
package import KafkaWire

/// The rebalance protocol, `connect.protocol`. Each case also supports those declared after it
/// (KIP-415, KIP-507).
package enum WorkerProtocol: String, Sendable, CaseIterable {
    /// Workers keep their assignments during a rebalance, and sign their requests to each other.
    case sessioned
    /// Like `sessioned`, but without signatures.
    case compatible
    /// Each rebalance stops everything.
    case eager

    /// The protocol name in JoinGroup.
    var name: String { self == .eager ? "default" : rawValue }
    var version: Int16 {
        switch self {
        case .eager: 0
        case .compatible: 1
        case .sessioned: 2
        }
    }
    /// The protocols that a worker with this setting supports, in order of preference.
    var offered: [WorkerProtocol] { Self.allCases.filter { $0.version <= version } }

    init?(name: String) {
        guard let found = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = found
    }
}

/// The assignment that the leader sends to a worker in SyncGroup, in Kafka Connect's wire format.
package struct WorkerAssignment: Sendable, Equatable {
    /// Whether the leader is behind other workers in the config topic, and so assigns nothing yet.
    package var isOutdated = false
    package var leaderID = ""
    /// The URL of the leader's REST API.
    package var leaderURL = ""
    /// The leader's offset in the config topic.
    package var configOffset: Int64 = -1
    /// The newly assigned work, or the complete assignment with `eager`.
    package var given = WorkSet()
    package var revoked = WorkSet()
    /// Milliseconds until the scheduled rebalance, or 0 for none.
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
        // Viewing the array as raw bytes is safe, because `UInt8` has no padding.
        var reader = unsafe WireReader(bytes.span.bytes)
        let version = try reader.readInt16()
        guard version >= 0 else { throw .unsupportedVersion(version) }
        isOutdated = try reader.readInt16() != 0
        leaderID = try reader.readString(compact: false)
        leaderURL = try reader.readString(compact: false)
        configOffset = try reader.readInt64()
        // The remaining fields are optional: the eager protocol has no revoked list and no delay.
        if reader.remaining > 0 { given = try reader.readShare() }
        if reader.remaining > 0 { revoked = try reader.readShare() }
        if reader.remaining >= 4 { delayMs = try reader.readInt32() }
    }
}

/// The metadata that a worker sends to the leader in JoinGroup, in Kafka Connect's wire format.
package struct WorkerMetadata: Sendable, Equatable {
    /// The URL of the worker's REST API.
    package var url: String
    /// The worker's offset in the config topic.
    package var configOffset: Int64
    /// The worker's current assignment, or nil before the first.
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
        // Viewing the array as raw bytes is safe, because `UInt8` has no padding.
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

/// The task number that stands for the connector itself in an encoded assignment.
private let connectorNumber: Int32 = -1

extension WireWriter {
    fileprivate mutating func write(_ share: WorkSet) throws(WireError) {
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
    fileprivate mutating func readShare() throws(WireError) -> WorkSet {
        var share = WorkSet()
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
