import ClusterLinks
import KafkaConfig
import KafkaSecurity
import MartletClient
import NodeStatus
import ToolSupport

/// The comparison of topics, configs and ACLs.
extension LinkVerification {
    /// Returns the topics here that the link copies or has copied, and findings for those of its
    /// selection whose state cannot be read.
    func linkedTopics() throws -> (states: [String: LinkedTopic], failures: [VerificationFinding]) {
        var states: [String: LinkedTopic] = [:]
        var failures: [VerificationFinding] = []
        let key = ConfigKey.martletLinkState.name
        for (name, result) in try copy.topics(try copy.topicNames(), configs: [key]) {
            do { states[name] = try result.get().linkState.flatMap { owns($0) ? $0 : nil } } catch {
                guard link.copies(topic: name), includes(name) else { continue }
                failures.append(VerificationFinding(.topic, name, failed: error, at: .copy))
            }
        }
        return (states, failures.sorted { $0.subject < $1.subject })
    }

    /// Returns the topics whose records can be compared, and the differences of all selected ones.
    func compareTopics(
        linked: [String]
    ) throws -> (pairs: [TopicPair], findings: [VerificationFinding]) {
        let selected = try reading(.source) { try source.topicNames() }.filter(link.copies(topic:))
        let names = Set(selected + linked).filter(includes).sorted()
        let originals = try reading(.source) { try source.topics(names) }
        let copies = try reading(.copy) { try copy.topics(names) }
        var pairs: [TopicPair] = []
        var findings: [VerificationFinding] = []
        for name in names {
            switch (originals[name], copies[name]) {
            case (.failure(let error)?, _):
                findings.append(VerificationFinding(.topic, name, failed: error, at: .source))
            case (_, .failure(let error)?):
                findings.append(VerificationFinding(.topic, name, failed: error, at: .copy))
            case (nil, nil): break
            case (.success?, nil):
                findings.append(.init(.difference, .topic, name, "missing here."))
            case (nil, .success?):
                findings.append(.init(.difference, .topic, name, "missing at the source."))
            case (.success(let original)?, .success(let own)?):
                if let obstacle = obstacle(name, original, own) {
                    findings.append(obstacle)
                } else if let state = own.linkState {
                    pairs.append(TopicPair(name: name, source: original, copy: own, state: state))
                }
            }
        }
        return (pairs, findings + pairs.flatMap { $0.findings(link) })
    }

    /// Returns the reason why two topics with one name have no records in common.
    private func obstacle(
        _ name: String, _ original: DescribedTopic, _ own: DescribedTopic
    ) -> VerificationFinding? {
        guard let state = own.linkState, owns(state) else {
            return .init(.difference, .topic, name, "The topic here is not a copy of this link.")
        }
        if state.sourceTopicID != .zero, original.id != state.sourceTopicID {
            let message =
                "The source's topic has the ID \(original.id) instead of \(state.sourceTopicID), "
                + "so it was created again."
            return .init(.difference, .topic, name, message)
        }
        guard let reversed = original.linkState, reversed.generation > state.generation else {
            return nil
        }
        let message =
            "The direction was reversed. Verify link \(reversed.link) at the other cluster."
        return .init(.unchecked, .topic, name, message)
    }

    /// Returns the number of the source's selected ACLs, and the differences.
    func compareACLs(
        linked: [String: LinkedTopic]
    ) throws -> (count: Int, findings: [VerificationFinding]) {
        guard link.acls != .none, let rules = try reading(.source, source.acls) else {
            return (0, [])
        }
        let copied = Array(linked.keys)
        let included = copied.filter(includes)
        func selection(_ rules: [AccessRule]) -> Set<ACL> {
            Set(rules.compactMap(ACL.init(described:))).filter { acl in
                link.copies(acl, topics: copied, isCopied: { linked[$0] != nil })
                    && (acl.resource != .topic || includes(acl.name)
                        || included.contains(where: acl.covers))
            }
        }
        let wanted = selection(rules)
        var findings = rules.filter { ACL(described: $0) == nil }.map {
            let message = "The source has an ACL of a kind that this version does not know."
            return VerificationFinding(.unchecked, .acl, $0.resourceText, message)
        }
        guard let own = try reading(.copy, copy.acls) else {
            let message =
                "The source has \(Formatting.count(wanted.count, "selected ACL")), and this "
                + "cluster has no authorizer."
            if !wanted.isEmpty { findings.append(.init(.difference, .acl, "", message)) }
            return (wanted.count, findings)
        }
        let promoted = linked.filter { !$0.value.phase.isCopy }.map(\.key)
        let comparison = ACLComparison(
            source: wanted, copy: selection(own), promoted: promoted, isReverse: link.isReverse)
        return (wanted.count, findings + comparison.findings)
    }
}
