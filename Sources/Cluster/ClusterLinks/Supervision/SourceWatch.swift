import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// Compares the source's ends with those in the reports of the promoted topics, for as long as the
/// link exists. The result is stored, so that it outlasts the source.
package final class SourceWatch {
    private let context: LinkContext
    private let client: SourceClient
    private var schedule = RoundSchedule()
    private var updates = RoundSchedule()
    /// The result of the last round for each topic that it could examine; `nil` if that is clean.
    private var results: [String: LinkFinding?] = [:]
    private var failures: [LinkFinding] = []

    /// The minimum interval between two stored results that differ only in their offsets, in ms.
    private static let updateMs: Int64 = 10_000
    /// The number of partitions that a message lists.
    private static let maxRanges = 8

    init(_ context: LinkContext) {
        self.context = context
        client = SourceClient(context)
    }

    /// Compares a link's promoted topics once. `then` also receives the failed requests.
    package static func check(
        _ settings: LinkSettings, host: any LinkHost, then: @escaping ([LinkFinding]) -> Void
    ) {
        let watch = SourceWatch(LinkContext(settings, host: host))
        func attempt(_ remaining: Int) {
            watch.compare {
                let isRetried = remaining > 1 && watch.results.isEmpty && !watch.failures.isEmpty
                isRetried ? attempt(remaining - 1) : then(watch.written + watch.failures)
            }
        }
        attempt(settings.bootstrapServers.count)
    }

    /// The late writes, and the failed requests unless the link's other work reports them.
    var findings: [LinkFinding] {
        let isSilent = context.follows || context.settings.isPaused
        return late + (isSilent ? [] : failures)
    }

    /// `findings` without the failures, as of the last round.
    private var late: [LinkFinding] = []

    private var written: [LinkFinding] {
        results.sorted { $0.key < $1.key }.compactMap(\.value)
    }

    func startIfDue() {
        let settings = context.settings
        guard schedule.start(context.host.now, pauseMs: settings.syncIntervalMs) else { return }
        results = [:]
        late = late.isEmpty ? merged() : late
        guard !settings.isPaused else { return schedule.end(context.host.now) }
        compare { [self] in
            late = merged()
            store { [self] in schedule.end(context.host.now) }
        }
    }

    /// Returns the new results, and the earlier ones of the topics that could not be examined.
    private func merged() -> [LinkFinding] {
        let states = context.states
        var seen = Set(results.keys)
        let earlier = (late + context.settings.verdict.late.listed).filter { finding in
            guard case .topic(let name) = finding.item else { return false }
            return states[name]?.phase == .promoted && seen.insert(name).inserted
        }
        return written + earlier
    }

    private func store(then: @escaping () -> Void) {
        let stored = context.settings.verdict.late
        var step = LinkStep(.late)
        step.items = LinkVerdict.Items(late)
        let isDue =
            step.items?.items != stored.items || updates.idleMs(context.host.now) >= Self.updateMs
        guard step.items != stored, isDue, context.host.controller.storesLinkVerdicts else {
            return then()
        }
        updates.end(context.host.now)
        // A failure leaves the earlier result, and a later round repeats the step.
        context.submit([step]) { _ in then() }
    }

    private func compare(then: @escaping () -> Void) {
        let topics = context.topics { $0 == .promoted }
        func finish(_ found: [LinkFinding]) {
            failures = found
            then()
        }
        guard !topics.isEmpty else { return finish([]) }
        client.metadata(of: topics.map(\.image.name)) { [self] result in
            switch result {
            case .failure(let failure): finish([failure])
            case .success(let cluster): compare(topics, in: cluster, then: finish)
            }
        }
    }

    /// The configs are read last, so that the records of a reversal never count as late.
    private func compare(
        _ topics: [LinkContext.Topic], in cluster: SourceCluster,
        then: @escaping ([LinkFinding]) -> Void
    ) {
        let names = topics.map(\.image.name).filter { cluster.topics[$0]?.errorCode == 0 }
        let latest = SpecialTimestamp.latest.rawValue
        client.offsets(ofTopics: names, in: cluster, at: latest) { [self] ends in
            var failures: [LinkFinding] = []
            var suspects: [String: (state: LinkedTopic, finding: LinkFinding)] = [:]
            for (topic, state) in topics {
                do throws(LinkFinding) {
                    let found = try compare(topic.name, state, in: cluster, ends[topic.name])
                    if let found { suspects[topic.name] = (state, found) }
                    if found == nil { results.updateValue(nil, forKey: topic.name) }
                } catch {
                    if error.kind != .deleted { failures.append(error) }
                }
            }
            client.configs(of: suspects.keys.sorted()) { [self, suspects, failures] configs in
                var failures = failures
                for (name, suspect) in suspects.sorted(by: { $0.key < $1.key }) {
                    if case .failure(let error) = configs[name], error.kind == .unavailable {
                        failures.append(error)
                        continue
                    }
                    let upstream = (try? configs[name]?.get())?.linkState
                    let isReversed =
                        upstream?.sourceClusterID == context.host.controller.settings.clusterID
                        && upstream?.generation ?? 0 > suspect.state.generation
                    results.updateValue(isReversed ? nil : suspect.finding, forKey: name)
                }
                then(failures)
            }
        }
    }

    private func compare(
        _ name: String, _ state: LinkedTopic, in cluster: SourceCluster,
        _ ends: Result<[Int64], LinkFinding>?
    ) throws(LinkFinding) -> LinkFinding? {
        let topicID = try cluster.topic(name, copiedAs: nil).get().topicID
        guard let ends = try ends?.get(), let report = context.image.linkReport(of: name) else {
            return nil
        }
        let isRecreated = state.sourceTopicID != .zero && topicID != state.sourceTopicID
        let ranges =
            isRecreated
            ? Self.ranges(of: name, ends: ends, beyond: nil, sharedPartitions: 0)
            : Self.ranges(
                of: name, ends: ends, beyond: report,
                sharedPartitions: Int(state.sharedPartitions ?? .max))
        guard !ranges.isEmpty else { return nil }
        let more = ranges.count - Self.maxRanges
        let list = ranges.prefix(Self.maxRanges).joined(separator: ", ")
        let cause =
            isRecreated
            ? "The source has a new topic of this name, whose records are not copied"
            : state.isForced
                ? "The source has records that the failover has left behind"
                : "The source has accepted records since the promotion, which are not copied"
        let message =
            "\(cause): \(list)\(more > 0 ? ", and \(more) more" : ""). Stop its producers. Then "
            + "produce the records that you need here, or reverse the link, which sets them aside. "
            + "The records of a mirror from this cluster need neither."
        return LinkFinding(.sourceWritten, name, message).about(.topic(name), in: [name])
    }

    /// Describes the offsets that were not copied, in the partitions in which the source has more
    /// than the report knows of.
    static func ranges(
        of topic: String, ends: [Int64], beyond report: LinkReport?, sharedPartitions: Int
    ) -> [String] {
        let known = Dictionary((report?.uncopied ?? []).map { (Int($0.partition), $0) }) { $1 }
        var ranges: [String] = []
        var unlistedEnds: Int64 = 0
        for (index, end) in ends.enumerated() {
            guard known[index] != nil || index >= sharedPartitions else {
                unlistedEnds &+= end
                continue
            }
            let start = known[index]?.start ?? 0
            guard end > max(start, known[index]?.end ?? 0) else { continue }
            if PlantedBug.linkMissedLateRecord.isPlanted, end == start + 1 { continue }
            ranges.append("offsets \(start)-\(end - 1) of \(topic)-\(index)")
        }
        if let stored = report?.omittedEnds, unlistedEnds > stored {
            ranges.append("\(unlistedEnds - stored) offsets of partitions that the report omits")
        }
        return ranges
    }
}
