import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus

/// Finds what a new or an existing link would copy and what would not carry over. It sends one of
/// each request that the link needs, and changes nothing.
package final class DryRun {
    /// The caller's settings, which select the checks. The context has those of an existing link.
    private let requested: LinkSettings
    private let context: LinkContext
    private let client: SourceClient
    private var findings: [LinkFinding] = []
    private let then: ([LinkFinding]) -> Void

    private static let unusedTopic = "martlet-link-check-of-permissions"

    /// Starts the requests to the source.
    package static func start(
        _ settings: LinkSettings, host: any LinkHost, then: @escaping ([LinkFinding]) -> Void
    ) {
        DryRun(settings, host, then).connect(attempts: settings.bootstrapServers.count)
    }

    private init(
        _ settings: LinkSettings, _ host: any LinkHost, _ then: @escaping ([LinkFinding]) -> Void
    ) {
        requested = settings
        context = LinkContext(settings, host: host, tracksSettings: true)
        client = SourceClient(context)
        self.then = then
    }

    private func connect(attempts: Int) {
        // The other brokers of this cluster only show that they reach the source.
        let isProbe = requested.values["topics"] == "" && !requested.copiesSchemas
        client.metadata(of: isProbe ? [] : nil, withRights: true) { [self] result in
            switch result {
            case .success where isProbe: then([])
            case .success(let cluster) where context.follows: checkTopics(cluster)
            case .success: checkUsers()
            case .failure(let failure):
                attempts > 1 ? connect(attempts: attempts - 1) : then([failure])
            }
        }
    }

    private func checkTopics(_ cluster: SourceCluster) {
        let names = TopicPlan.names(in: cluster, context.settings, linked: context.states)
        client.configs(of: names) { [self] configs in
            let copies = context.topics(where: \.copies)
            context.planTopics(client, cluster, configs: configs, examining: copies) {
                [self] plan in
                context.position(plan.steps, client, cluster, configs: configs) {
                    [self] steps, failures in
                    let preview = TopicPreview(context, cluster, configs: configs, steps: steps)
                    findings += plan.obstacles + failures + preview.findings + plan.notes
                    if names.isEmpty, findings.isEmpty {
                        add(
                            .conflict,
                            "No topic that the link's principal may describe matches topics.")
                    }
                    client.probe(preview.readable, in: cluster) { [self] failures in
                        findings += failures.map(preview.omission)
                        checkVisibility { [self] in checkGroups(cluster, preview) }
                    }
                }
            }
        }
    }

    /// Only a principal that may describe all topics learns that an unused name does not exist.
    private func checkVisibility(then: @escaping () -> Void) {
        let alternatives = TopicSelection.alternatives(of: requested.values["topics"] ?? ".*")
        guard alternatives.contains(where: { TopicName.flaw(of: $0) != nil }) else { return then() }
        client.metadata(of: [Self.unusedTopic]) { [self] result in
            let topic = result.flatMap { $0.topic(Self.unusedTopic, copiedAs: nil) }
            if case .failure(let failure) = topic, failure.kind == .denied {
                add(
                    .omitted,
                    "The link's principal may describe only some of the source's topics. Others "
                        + "that match topics are skipped unnoticed. Name them in topics, or grant "
                        + "it DESCRIBE on all topics.")
            }
            then()
        }
    }

    private func checkGroups(_ cluster: SourceCluster, _ topics: TopicPreview) {
        guard requested.copiesGroups else { return checkGroupList(cluster) }
        GroupPreview(context, client, cluster, topics: topics.copies).run { [self] found in
            findings += found
            checkGroupList(cluster)
        }
    }

    /// A promotion requests no groups, but repeats this finding as a note.
    private func checkGroupList(_ cluster: SourceCluster) {
        guard requested.copiesGroups || context.settings.copiesGroups else {
            return checkACLs(cluster)
        }
        let request = DescribeClusterRequest(includeClusterAuthorizedOperations: true)
        client.sendOptional(request, errorCode: \.errorCode) { [self] result in
            let effect = "groups that the link's principal may not describe are skipped unnoticed."
            switch result {
            case .failure(let failure):
                note(
                    failure, "Check that it grants DESCRIBE on the cluster. Without that, \(effect)"
                )
            case .success(let response):
                if ACLOperation.describe.isAmong(response.clusterAuthorizedOperations) { break }
                add(
                    requested.copiesGroups ? .denied : .omitted,
                    "Without DESCRIBE on the source cluster, \(effect)")
            }
            checkGroupPattern(cluster)
        }
    }

    private func checkGroupPattern(_ cluster: SourceCluster) {
        let link = requested.copiesGroups ? requested : context.settings
        guard let pattern = link.values["groups"], pattern != ".*" else {
            return checkACLs(cluster)
        }
        client.groups(in: cluster) { [self] listed, failures in
            for alternative in TopicSelection.alternatives(of: pattern) where failures.isEmpty {
                let matches = TopicSelection.matcher(alternative)
                if listed.contains(where: { matches($0.id) }) { continue }
                add(
                    .omitted,
                    "'\(alternative)' in groups matches no group of the source."
                        + TopicSelection.hint(for: alternative))
            }
            checkACLs(cluster)
        }
    }

    private func checkACLs(_ cluster: SourceCluster) {
        context.planACLs(client, cluster) { [self] result in
            switch result {
            case .failure(let failure) where failure.item != nil: findings.append(failure)
            case .failure(let failure):
                note(failure, "The ACLs were not checked. If that lasts, set acls=none.")
            case .success(let changes):
                let count = changes.steps.count { $0.action == .addACL }
                if count > 0 { add(.selected, "\(count) ACLs would be copied.") }
                findings += changes.obstacles
                findings += changes.plan?.preview(context.settings, context.image) ?? []
            }
            checkUsers()
        }
    }

    private func checkUsers() {
        // An empty list also selects all users. Apache Kafka sends no response if it denies `nil`.
        let request = DescribeUserScramCredentialsRequest(users: [])
        client.sendOptional(request, errorCode: \.errorCode) { [self] result in
            switch result {
            case .failure(let failure):
                note(failure, "The link works without that. Create any SCRAM users here.")
            case .success(let response):
                let scram = context.image.security.scram
                for user in response.results
                where user.credentialInfos.contains(where: {
                    scram[ScramCredentialKey(user: user.user, mechanism: $0.mechanism)] == nil
                }) {
                    add(.user, "SCRAM credentials cannot be copied. Create them here.", user.user)
                }
            }
            finish()
        }
    }

    private func finish() {
        findings += context.recentRestrictions()
        then(findings)
    }

    /// Reports the failure of an optional request, which does not keep a link from being created.
    private func note(_ failure: LinkFinding, _ effect: String) {
        add(failure.kind == .denied ? .denied : .unsupported, "\(failure) \(effect)")
    }

    private func add(_ kind: LinkFinding.Kind, _ message: String, _ subject: String = "") {
        findings.append(LinkFinding(kind, subject, message))
    }
}

extension ACLOperation {
    /// Returns whether a response's authorized operations include this one, or were not reported.
    func isAmong(_ operations: Int32?) -> Bool {
        guard let operations, operations != .min else { return true }
        return operations & (1 << Int32(rawValue)) != 0
    }
}
