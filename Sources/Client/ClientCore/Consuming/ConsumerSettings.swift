import KafkaText

/// Which records a consumer sees (`isolation.level`).
public enum IsolationLevel: Int8, Sendable {
    case readUncommitted = 0
    /// Returns transactional records only after they are committed, in log order.
    case readCommitted = 1
}

/// Where a consumer starts if it has no offset or its offset is out of range (`auto.offset.reset`).
public enum OffsetReset: Sendable, Equatable {
    case earliest
    case latest
    /// Reports an error instead of resetting.
    case none
}

/// The settings of a consumer, with Kafka's names, units and defaults.
public struct ConsumerSettings: Sendable {
    public var network: NetworkSettings
    /// The group that the consumer commits to, and may be a member of.
    public var group: GroupSettings?
    /// `isolation.level`
    public var isolation = IsolationLevel.readUncommitted
    /// `auto.offset.reset`
    public var offsetReset = OffsetReset.latest { didSet { offsetResetAge = nil } }
    /// `auto.offset.reset=by_duration:…` (KIP-1106): starts at the first record no older than this,
    /// and waits for one if there is none. It overrides `offsetReset`, and is cleared when that is
    /// set.
    public var offsetResetAge: Duration?
    /// `fetch.min.bytes`: the amount of data that a broker waits for before it responds.
    public var fetchMinBytes = 1
    /// `fetch.max.wait.ms`: the maximum time that a broker waits for `fetchMinBytes`.
    public var fetchMaxWait = Duration.milliseconds(500)
    /// `fetch.max.bytes`: the maximum size of a response. A larger first batch is still returned.
    public var fetchMaxBytes = 50 << 20
    /// `max.partition.fetch.bytes`: the maximum size per partition in a response.
    public var partitionMaxBytes = 1 << 20
    /// The maximum bytes buffered or requested. Fetching pauses at this limit (librdkafka's
    /// `queued.max.messages.kbytes`).
    public var bufferBytes = 64 << 20
    /// The maximum size in bytes of one batch after decompression, including an index of 48 bytes
    /// per record.
    public var maxBatchBytes = 256 << 20
    /// `check.crcs`
    public var checksCRCs = true
    /// `client.rack`: enables fetching from a nearby replica (KIP-392).
    public var rack = ""
    /// `default.api.timeout.ms`: the timeout of calls such as `offsets(for:)`.
    public var apiTimeout = Duration.seconds(60)

    public init(network: NetworkSettings) { self.network = network }

    /// Applies the consumer properties that it recognizes, by their Kafka names.
    ///
    /// - Throws: `invalidSetting`.
    public mutating func apply(_ properties: [String: String]) throws(ClientError) {
        let given = ClientProperties(values: properties)
        try PropertyNames.checkSupported(properties, of: .consumer)
        try network.apply(properties)
        if let id = given["group.id"], group == nil { group = GroupSettings(id: id) }
        try group?.apply(properties)
        switch given["isolation.level"] {
        case nil: break
        case "read_committed": isolation = .readCommitted
        case "read_uncommitted": isolation = .readUncommitted
        default:
            throw given.reject("isolation.level", "expected read_committed or read_uncommitted")
        }
        try applyOffsetReset(given)
        try given.take("fetch.min.bytes", into: &fetchMinBytes)
        try given.take("fetch.max.wait.ms", into: &fetchMaxWait)
        try given.take("fetch.max.bytes", into: &fetchMaxBytes, from: 1)
        try given.take("max.partition.fetch.bytes", into: &partitionMaxBytes, from: 1)
        try given.take("check.crcs", into: &checksCRCs)
        try given.take("default.api.timeout.ms", into: &apiTimeout)
        if let text = given["client.rack"] { rack = text }
        recordUnusedProperties(given)
    }

    private mutating func applyOffsetReset(_ given: ClientProperties) throws(ClientError) {
        let key = "auto.offset.reset"
        guard let text = given[key] else { return }
        let prefix = "by_duration:"
        switch text {
        case "earliest": offsetReset = .earliest
        case "latest": offsetReset = .latest
        case "none": offsetReset = .none
        default:
            guard text.hasPrefix(prefix),
                let age = Duration(iso8601: String(text.dropFirst(prefix.count))), age >= .zero
            else {
                throw given.reject(
                    key, "expected earliest, latest, none or by_duration:PnDTnHnMn.nS")
            }
            offsetResetAge = age
        }
    }

    /// Records the properties that the Java consumer would reject or honor, but that have no effect
    /// here.
    private mutating func recordUnusedProperties(_ given: ClientProperties) {
        var unused = ["max.poll.records": "this client delivers single records or whole batches"]
        switch group?.groupProtocol {
        case nil: unused["enable.auto.commit"] = "group.id is not set"
        case .classic: unused["group.remote.assignor"] = "group.protocol is classic"
        case .consumer:
            for key in [
                "heartbeat.interval.ms", "partition.assignment.strategy", "session.timeout.ms",
            ] {
                unused[key] = "the broker controls this when group.protocol is consumer"
            }
        }
        for (key, reason) in unused {
            let isSet = !["", "false"].contains(given[key] ?? "")
            if isSet { network.unusedProperties[key] = reason }
        }
    }

    /// The offset to look up when a partition has no valid position, according to
    /// `auto.offset.reset`; `nil` for `none`, which reports an error instead.
    var positionSearch: OffsetSearch? {
        if let offsetResetAge { return .age(offsetResetAge) }
        switch offsetReset {
        case .earliest: return .earliest
        case .latest: return .latest
        case .none: return nil
        }
    }

    /// - Throws: `invalidSetting` for settings that contradict each other.
    public func validate() throws(ClientError) {
        guard let group, group.groupProtocol == .classic,
            group.heartbeatInterval >= group.sessionTimeout
        else { return }
        throw .invalidSetting(
            key: "heartbeat.interval.ms", value: "\(group.heartbeatInterval)",
            reason: "must be less than session.timeout.ms (\(group.sessionTimeout))")
    }
}
