import KafkaText
import KafkaWire
import MartletClient
import NodeStatus

/// The state of one broker's scrubber, and the damage and differences that the broker knows.
package struct ScrubStatus: Equatable, Sendable {
    /// The configuration key with which DescribeConfigs requests the status.
    package static let configKey = "martlet.scrub.status"

    /// One damaged segment and its repair.
    package struct Damage: Equatable, Sendable {
        package let partition: TopicPartition
        /// The segment's base offset.
        package let segment: Int64
        /// The damaged ranges, as in `10-19,40-49`; empty if they are not known yet, or if only an
        /// index is wrong.
        package let offsets: String
        /// `verifying`, `repairing` or `blocked`.
        package let state: String
        package let reason: String
        /// Why a blocked repair cannot continue.
        package let obstacle: String?
        package let bytesDone: Int64
        package let bytesTotal: Int64
        /// The values for `martlet.repair.accepted.loss` that discard the damaged ranges.
        package let losses: [String]

        /// Whether the repair has failed, and is being retried.
        package var isBlocked: Bool { state == "blocked" }

        fileprivate init?(_ json: JSONValue) {
            guard let topic = json["topic"]?.string, let state = json["state"]?.string,
                let index = json["partition"]?.int64.flatMap(Int32.init(exactly:))
            else { return nil }
            partition = TopicPartition(topic: topic, partition: index)
            self.state = state
            segment = json["segment"]?.int64 ?? 0
            offsets = json["offsets"]?.string ?? ""
            reason = json["reason"]?.string ?? ""
            obstacle = json["obstacle"]?.string
            bytesTotal = json.count("bytesTotal") ?? 0
            bytesDone = min(json.count("bytesDone") ?? 0, bytesTotal)
            losses = json["losses"]?.array?.compactMap(\.string) ?? []
        }

        /// Returns the properties, and the broker that has the damage, as a JSON object.
        package func json(on broker: BrokerID) -> JSONValue {
            [
                "broker": .integer(broker.rawValue), "topic": .string(partition.topic),
                "partition": .integer(partition.partition), "segment": .integer(segment),
                "offsets": .string(offsets), "state": .string(state), "reason": .string(reason),
                "obstacle": obstacle.map(JSONValue.string) ?? .null,
                "bytesDone": .integer(bytesDone), "bytesTotal": .integer(bytesTotal),
                "losses": .array(losses.map(JSONValue.string)),
            ]
        }
    }

    /// The value of `martlet.scrub.request` that the broker has accepted.
    package let request: String?
    package let isRequestPending: Bool
    /// The files that were damaged, and that could not be checked, during that request.
    package let requestFindings: Int64
    package let requestFailures: Int64
    /// The damaged files that the scrubber has found since the broker started.
    package let findings: Int64
    /// `nil` unless a pass is running.
    package let remainingBytes: Int64?
    /// When the latest complete pass started, in milliseconds since 1970; `nil` if unknown.
    package let verifiedMs: Int64?
    /// Whether the running pass has taken longer than `martlet.scrub.interval.ms`.
    package let isOverdue: Bool
    package let damage: [Damage]
    /// Whether replicas are being compared; `nil` if the broker's release cannot compare them.
    package let isComparing: Bool?
    /// The outvoted replicas that the broker has copied again since it started.
    package let recopied: Int64
    /// The comparisons that have found a difference or skipped a replica.
    package let verdicts: [ComparisonVerdict]
    /// The damaged segments and the verdicts of topics that the user may not describe.
    package let hidden: Int64

    /// Parses the values of a DescribeConfigs response, ignoring unknown members. Returns `nil`
    /// unless the first one describes a scrubber.
    package init?(entries: [String]) {
        let values = entries.compactMap { try? JSONValue(parsing: $0) }
        guard let own = values.first, let isPending = own["isRequestPending"]?.boolean else {
            return nil
        }
        request = own["request"]?.string
        isRequestPending = isPending
        requestFindings = own.count("requestFindings") ?? 0
        requestFailures = own.count("requestFailures") ?? 0
        findings = own.count("findings") ?? 0
        remainingBytes = own.count("remainingBytes")
        verifiedMs = own.count("verifiedMs").flatMap { $0 > 0 ? $0 : nil }
        isOverdue = own["isOverdue"]?.boolean ?? false
        damage = values.dropFirst().compactMap(Damage.init)
        isComparing = own["isComparing"]?.boolean
        recopied = own.count("recopied") ?? 0
        hidden = own.count("hidden") ?? 0
        verdicts = values.dropFirst().compactMap { ComparisonVerdict($0) }
    }
}

extension JSONValue {
    /// Returns a member that is an integer from 0 to 1 PiB.
    fileprivate func count(_ name: String) -> Int64? {
        self[name]?.int64.flatMap { (0...1 << 50).contains($0) ? $0 : nil }
    }
}

extension Admin {
    /// The status of each broker that scrubs, and the errors of those that could not be queried.
    package typealias ScrubStatuses = (
        statuses: [BrokerID: ScrubStatus], errors: [BrokerID: ClientError]
    )

    /// Returns the scrubbers and repairs of `brokers`. Apache Kafka and earlier releases report
    /// none. It requires DESCRIBE_CONFIGS on the cluster, and only counts the findings of topics
    /// that the user may not describe.
    package func scrubStatus(of brokers: [BrokerID]) async -> ScrubStatuses {
        let (entries, errors) = await statusEntries(ScrubStatus.configKey, of: brokers)
        return (entries.compactMapValues(ScrubStatus.init), errors)
    }
}
