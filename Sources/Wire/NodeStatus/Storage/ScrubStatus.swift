import KafkaText
import KafkaWire

/// The state of one broker's scrubber, and the damage and differences that the broker knows.
///
/// It is the result of `StatusQuery.scrub`.
package struct ScrubStatus: Equatable, Sendable {
    /// One damaged segment and its repair.
    package struct Damage: Equatable, Sendable {
        package let partition: TopicPartition
        /// The segment's base offset.
        package let segment: Int64
        /// The damaged ranges, as in `10-19,40-49`; empty if they are not known yet, or if only an
        /// index is wrong.
        package var offsets = ""
        /// `verifying`, `repairing` or `blocked`.
        package let state: String
        package let reason: String
        /// Why a blocked repair cannot continue.
        package var obstacle: String?
        package var bytesDone: Int64 = 0
        package var bytesTotal: Int64 = 0
        /// The values for `martlet.repair.accepted.loss` that discard the damaged ranges.
        package var losses: [String] = []

        /// Whether the repair has failed, and is being retried.
        package var isBlocked: Bool { state == "blocked" }

        /// Creates an entry without progress.
        package init(_ partition: TopicPartition, segment: Int64, state: String, reason: String) {
            self.partition = partition
            self.segment = segment
            self.state = state
            self.reason = reason
        }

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

        /// Returns the properties as a JSON object, after the broker that has the damage if given.
        package func json(on broker: BrokerID?) -> JSONValue {
            .members([
                "broker": broker.map { .integer($0.rawValue) }, "topic": .string(partition.topic),
                "partition": .integer(partition.partition), "segment": .integer(segment),
                "offsets": .string(offsets), "state": .string(state), "reason": .string(reason),
                "obstacle": .stringOrNull(obstacle),
                "bytesDone": .integer(bytesDone), "bytesTotal": .integer(bytesTotal),
                "losses": .array(losses.map(JSONValue.string)),
            ])
        }
    }

    /// The value of `martlet.scrub.request` that the broker has accepted.
    package var request: String?
    package var isRequestPending = false
    /// The files that were damaged, and that could not be checked, during that request.
    package var requestFindings: Int64 = 0
    package var requestFailures: Int64 = 0
    /// The damaged files that the scrubber has found since the broker started.
    package var findings: Int64 = 0
    /// `nil` unless a pass is running.
    package var remainingBytes: Int64?
    /// When the latest complete pass started, in milliseconds since 1970; `nil` if unknown.
    package var verifiedMs: Int64?
    /// Whether the running pass has taken longer than `martlet.scrub.interval.ms`.
    package var isOverdue = false
    package var damage: [Damage] = []
    /// The log directories that have a `martlet.journal.damaged-N`, sorted.
    package var damagedJournals: [String] = []
    /// Whether replicas are being compared; `nil` if the broker's release cannot compare them.
    package var isComparing: Bool?
    /// The outvoted replicas that the broker has copied again since it started.
    package var recopied: Int64 = 0
    /// The comparisons that have found a difference or skipped a replica.
    package var verdicts: [ComparisonVerdict] = []
    /// The damaged segments and the verdicts of topics that the user may not describe.
    package var hidden: Int64 = 0

    /// Creates the status of a broker that has found nothing.
    package init() {}

    /// Removes the damage and the verdicts of the topics that are not visible, and counts them.
    package mutating func hide(unless isVisible: (_ topic: String) -> Bool) {
        let before = damage.count + verdicts.count
        damage = damage.filter { isVisible($0.partition.topic) }
        verdicts = verdicts.filter { isVisible($0.partition.name.topic) }
        hidden += Int64(before - damage.count - verdicts.count)
    }

    /// The entries of a DescribeConfigs response: the scrubber's, and then one for each damaged
    /// segment and each verdict. Each value is a JSON object.
    package var entries: [StatusEntry] {
        let remaining: JSONValue = remainingBytes.map { .integer($0) } ?? .null
        let journals = JSONValue.array(damagedJournals.map(JSONValue.string))
        let own = JSONValue.members([
            "request": .stringOrNull(request), "isRequestPending": .boolean(isRequestPending),
            "requestFindings": .integer(requestFindings),
            "requestFailures": .integer(requestFailures), "findings": .integer(findings),
            "remainingBytes": remaining,
            "verifiedMs": .integer(verifiedMs ?? 0), "isOverdue": .boolean(isOverdue),
            "isComparing": .boolean(isComparing ?? false), "recopied": .integer(recopied),
            "hidden": .integer(hidden),
            "damagedJournals": damagedJournals.isEmpty ? nil : journals,
        ])
        let key = StatusKey.scrub
        let repairs = damage.map {
            key.entry("\($0.partition)", "\($0.segment)", value: $0.json(on: nil).description)
        }
        let compared = verdicts.map {
            key.entry("\($0.partition.name)", value: $0.json.description)
        }
        return [key.entry(value: own.description)] + repairs + compared
    }

    /// Parses the values of `entries`, ignoring unknown members. Returns `nil` unless the first one
    /// describes a scrubber.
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
        damagedJournals = own["damagedJournals"]?.array?.compactMap(\.string) ?? []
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
