import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The offsets at which a link's first copies start.
extension LinkContext {
    /// Adds the start offsets to the steps that create topics. Schemas are always copied whole, and
    /// so are compacted topics, whose keys may all be older, unless the link is from 0.2.0.
    ///
    /// - Parameter then: receives the steps that can be taken, and the findings for the others.
    func position(
        _ steps: [LinkStep], _ client: SourceClient, _ cluster: SourceCluster,
        configs: [String: Result<SourceConfigs, LinkFinding>],
        then: @escaping ([LinkStep], [LinkFinding]) -> Void
    ) {
        guard let timestamp = settings.startTimestamp, !settings.isDiscovered else {
            return then(steps, [])
        }
        let isLegacy = host.controller.hasLegacyDefaults(settings)
        let names = steps.filter { $0.action == .create }.map(\.topic).filter { name in
            let isCompacted = (try? configs[name]?.get())?.isCompacted == true
            return name != TopicName.schemas && (isLegacy || !isCompacted)
        }
        let latest = SpecialTimestamp.latest.rawValue
        // The last stable offset is never within a transaction.
        client.offsets(ofTopics: names, in: cluster, at: latest, isStable: true) { ends in
            client.offsets(ofTopics: timestamp < 0 ? [] : names, in: cluster, at: timestamp) {
                found in
                var findings: [LinkFinding] = []
                let positioned = steps.compactMap { step -> LinkStep? in
                    do throws(LinkFinding) {
                        guard let ends = try ends[step.topic]?.get() else { return step }
                        return try step.starting(at: try found[step.topic]?.get() ?? ends, ends)
                    } catch {
                        findings.append(
                            error.kind.isRejection ? error.about(.topic(step.topic)) : error)
                        return error.kind == .unsupported ? step : nil
                    }
                }
                then(positioned, findings)
            }
        }
    }
}

extension LinkStep {
    /// A start is negative if no record has reached the link's time.
    fileprivate func starting(at starts: [Int64], _ ends: [Int64]) throws(LinkFinding) -> LinkStep {
        var step = self
        step.state?.startOffsets = zip(starts, ends).map { max(0, $0 < 0 ? $1 : $0) }
        if step.json(.zero).utf8.count < JSONFields.maxBytes - 1000 { return step }
        throw LinkFinding(
            .unsupported, topic, "It has too many partitions for this start, and is copied whole.")
    }
}
