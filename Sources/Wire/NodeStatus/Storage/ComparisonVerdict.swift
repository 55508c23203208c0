import KafkaText
import KafkaWire

/// A partition whose replicas are compared. The topic's id distinguishes it from a later topic
/// with the same name.
package struct ComparedPartition: Hashable, Comparable, Sendable {
    package let name: TopicPartition
    package let topicID: KafkaUUID

    /// Creates the identity of a partition.
    package init(name: TopicPartition, topicID: KafkaUUID) {
        self.name = name
        self.topicID = topicID
    }

    /// Parses the members `topic`, `partition` and `topicId` of an object.
    package init?(_ json: JSONValue) {
        guard let topic = json["topic"]?.string, let index = json["partition"]?.int32, index >= 0,
            let id = json["topicId"]?.string.flatMap({ KafkaUUID($0) })
        else { return nil }
        self.init(name: TopicPartition(topic: topic, partition: index), topicID: id)
    }

    /// Returns an object with those members and `others`.
    package func json(with others: [(String, JSONValue)]) -> JSONValue {
        let own: [(String, JSONValue)] = [
            ("topic", .string(name.topic)), ("partition", .integer(name.partition)),
            ("topicId", .string(topicID.description)),
        ]
        return .object(JSONObject(own + others))
    }

    /// Orders by name.
    package static func < (a: Self, b: Self) -> Bool { (a.name, a.topicID) < (b.name, b.topicID) }
}

/// The result of comparing the replicas of one partition (ADR 73). Brokers exchange it, store it
/// and report it to tools as JSON.
package struct ComparisonVerdict: Equatable, Sendable {
    /// Offsets at which the replicas differ in the same way.
    package struct Difference: Equatable, Sendable {
        /// Ascending. They may include equal records next to the differing ones.
        package let offsets: [Range<Offset>]
        /// The brokers that agree with each other there, the largest group first.
        package let groups: [[BrokerID]]

        /// Creates a difference.
        package init(offsets: [Range<Offset>], groups: [[BrokerID]]) {
            self.offsets = offsets
            self.groups = groups
        }

        /// Describes it, as in `offsets 5-5 differ between brokers 1, 2 and broker 3`.
        package var text: String {
            let sides = groups.map { group in
                (group.count == 1 ? "broker " : "brokers ")
                    + group.map(\.description).joined(separator: ", ")
            }
            return "offsets \(OffsetRanges.text(offsets)) differ between "
                + sides.joined(separator: " and ")
        }
    }

    /// A replica that was not compared.
    package struct Skipped: Equatable, Sendable {
        /// The reason for a broker that does not know comparisons.
        package static let unsupported = "it runs Apache Kafka or an earlier release"

        package let broker: BrokerID
        /// A clause such as `it is offline`.
        package let reason: String

        /// Creates an entry.
        package init(broker: BrokerID, reason: String) {
            self.broker = broker
            self.reason = reason
        }
    }

    /// A removed replica that is one side of a difference.
    package struct Stray: Equatable, Sendable {
        package let broker: BrokerID
        package let path: String

        /// Creates an entry.
        package init(broker: BrokerID, path: String) {
            self.broker = broker
            self.path = path
        }
    }

    /// The maximum length of each list.
    package static let maxEntries = 1000

    package let partition: ComparedPartition
    package var differences: [Difference] = []
    package var skipped: [Skipped] = []
    /// The replicas that differ from a majority, and that therefore copy the records again. Empty
    /// if the right side is unknown.
    package var outvoted: [BrokerID] = []
    /// Why the reporting broker, which is outvoted, cannot copy the records yet.
    package var obstacle: String?
    /// Whether the replicas agree again, and only the remote store's copy may still be wrong.
    package var awaitsStore = false
    /// Where the reporting broker, from which the partition was reassigned, keeps its side.
    package var stray: Stray?

    /// Creates the verdict that all replicas are equal.
    package init(partition: ComparedPartition) { self.partition = partition }

    /// Whether all replicas were compared, and are equal.
    package var isClean: Bool { differences.isEmpty && skipped.isEmpty }

    /// The first offset at which the partition's current replicas differ; `nil` if they do not.
    package var firstDifference: Offset? {
        stray == nil ? differences.flatMap(\.offsets).map(\.lowerBound).min() : nil
    }

    /// Whether the current replicas differ, and only an operator can know the right side.
    package var isUndecided: Bool { firstDifference != nil && outvoted.isEmpty }

    /// The verdict as a JSON object.
    package var json: JSONValue {
        func list(_ brokers: [BrokerID]) -> JSONValue {
            .array(brokers.map { .integer($0.rawValue) })
        }
        let found = differences.map { difference -> JSONValue in
            [
                "offsets": .string(OffsetRanges.text(difference.offsets)),
                "groups": .array(difference.groups.map(list)),
            ]
        }
        let omitted = skipped.map { entry -> JSONValue in
            ["broker": .integer(entry.broker.rawValue), "reason": .string(entry.reason)]
        }
        var members: [(String, JSONValue)] = [
            ("differences", .array(found)), ("skipped", .array(omitted)),
            ("outvoted", list(outvoted)), ("obstacle", obstacle.map(JSONValue.string) ?? .null),
        ]
        if awaitsStore { members.append(("awaitsStore", true)) }
        if let stray {
            members.append(
                ("stray", ["broker": .integer(stray.broker.rawValue), "path": .string(stray.path)]))
        }
        return partition.json(with: members)
    }

    /// Parses `json`, ignoring unknown members. Returns `nil` if it is malformed.
    package init?(_ json: JSONValue) {
        guard let partition = ComparedPartition(json),
            let found = Self.list(json["differences"], of: Self.difference),
            let omitted = Self.list(json["skipped"], of: Self.skipped),
            let outvoted = Self.brokers(json["outvoted"])
        else { return nil }
        self.partition = partition
        differences = found
        skipped = omitted
        self.outvoted = outvoted
        obstacle = json["obstacle"]?.string
        awaitsStore = json["awaitsStore"] == true
        if let broker = json["stray"]?["broker"]?.int32, let path = json["stray"]?["path"]?.string {
            stray = Stray(broker: BrokerID(broker), path: path)
        }
    }

    private static func list<Item>(_ json: JSONValue?, of parse: (JSONValue) -> Item?) -> [Item]? {
        guard let values = json?.array, values.count <= maxEntries else { return nil }
        let items = values.compactMap(parse)
        return items.count == values.count ? items : nil
    }

    private static func brokers(_ json: JSONValue?) -> [BrokerID]? {
        list(json) { $0.int32.map { BrokerID($0) } }
    }

    private static func difference(_ json: JSONValue) -> Difference? {
        guard let offsets = json["offsets"]?.string.flatMap(OffsetRanges.parse),
            let groups = list(json["groups"], of: brokers), groups.count > 1
        else { return nil }
        return Difference(offsets: offsets, groups: groups)
    }

    private static func skipped(_ json: JSONValue) -> Skipped? {
        guard let broker = json["broker"]?.int32, let reason = json["reason"]?.string else {
            return nil
        }
        return Skipped(broker: BrokerID(broker), reason: reason)
    }
}

/// The text form of offset ranges, with inclusive ends: `10-19,40-49`.
package enum OffsetRanges {
    /// Formats ranges that are not empty.
    package static func text(_ ranges: some Sequence<Range<Offset>>) -> String {
        ranges.map { "\($0.lowerBound)-\($0.upperBound - 1)" }.joined(separator: ",")
    }

    /// Parses from one to `ComparisonVerdict.maxEntries` ranges; otherwise returns `nil`.
    package static func parse(_ text: String) -> [Range<Offset>]? {
        var ranges: [Range<Offset>] = []
        let limit = ComparisonVerdict.maxEntries
        // Any excess stays in the last part, which is then malformed.
        for part in text.split(separator: ",", maxSplits: limit - 1) {
            let ends = part.split(separator: "-", omittingEmptySubsequences: false).map {
                Int64($0)
            }
            guard ends.count == 2, let first = ends[0], let last = ends[1],
                0 <= first, first <= last, last < .max
            else { return nil }
            ranges.append(Offset(first)..<Offset(last + 1))
        }
        return ranges.isEmpty ? nil : ranges
    }
}

extension JSONValue {
    fileprivate var int32: Int32? { int64.flatMap(Int32.init(exactly:)) }
}
