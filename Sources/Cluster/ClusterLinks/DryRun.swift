import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus

/// Finds what a link would copy and what would not carry over. It changes nothing.
package final class DryRun {
    private let context: LinkContext
    private let client: SourceClient
    private var findings: [LinkFinding] = []
    private let then: ([LinkFinding]) -> Void

    /// Starts the requests to the source.
    package static func start(
        _ settings: LinkSettings, host: any LinkHost, then: @escaping ([LinkFinding]) -> Void
    ) {
        DryRun(LinkContext(settings, host: host), then).connect(
            attempts: settings.bootstrapServers.count)
    }

    private init(_ context: LinkContext, _ then: @escaping ([LinkFinding]) -> Void) {
        self.context = context
        client = SourceClient(context)
        self.then = then
    }

    private func connect(attempts: Int) {
        client.metadata(of: nil, withRights: true) { [self] result in
            switch result {
            case .success(let cluster): checkTopics(cluster)
            case .failure(let failure):
                attempts > 1 ? connect(attempts: attempts - 1) : then([failure])
            }
        }
    }

    private func checkTopics(_ cluster: SourceCluster) {
        let link = context.settings
        let controller = context.host.controller
        let names = TopicPlan.names(in: cluster, link, linked: context.states)
        client.configs(of: names) { [self] configs in
            context.planTopics(client, cluster, configs: configs) { [self] plan in
                findings += plan.steps.map { LinkFinding(.selected, $0.topic, Self.effect(of: $0)) }
                findings += plan.findings
                for name in names
                where !Self.allows(.read, cluster.topics[name]?.topicAuthorizedOperations) {
                    let state = context.states[name]
                    if state?.phase.copies == false { continue }
                    let denial = LinkFinding(.topicAuthorizationFailed, name, "Fetch")
                    findings.append(denial.about(.topic(name), in: state == nil ? [] : [name]))
                }
                if names.isEmpty {
                    add(
                        .conflict, "No topic that the link's principal may describe matches topics."
                    )
                }
                if link.replicationFactor > controller.image.brokers.count {
                    add(.conflict, "replication.factor exceeds the number of brokers.")
                }
                checkGroups(cluster)
            }
        }
    }

    private static func effect(of step: LinkStep) -> String {
        switch step.state?.alignment {
        case nil where step.partitions == 1: "It would be copied, with 1 partition."
        case nil: "It would be copied, with \(step.partitions) partitions."
        case .requireEmpty: "It would be copied if the local topic is empty."
        case .truncate, .recopy: "It would follow the source, and set aside what that lacks."
        }
    }

    private func checkGroups(_ cluster: SourceCluster) {
        guard context.settings.copiesGroups else { return checkACLs() }
        client.groups(in: cluster) { [self] groups, failures in
            findings += failures
            let hasShares = context.image.features.level(of: .share) >= 1
            for group in groups where group.isShareGroup && !hasShares {
                add(.unsupported, "Share groups are disabled in this cluster.", group.id)
            }
            client.send(DescribeClusterRequest(includeClusterAuthorizedOperations: true)) {
                [self] result in
                switch result {
                case .failure(let failure): findings.append(failure)
                case .success(let response) where response.errorCode != 0:
                    let error = KafkaError(code: response.errorCode)
                    findings.append(LinkFinding(error, "", "DescribeCluster"))
                case .success(let response):
                    if Self.allows(.describe, response.clusterAuthorizedOperations) { break }
                    add(
                        .denied,
                        "Without DESCRIBE on the source cluster, groups that the link's principal "
                            + "may not describe are skipped unnoticed.")
                }
                checkACLs()
            }
        }
    }

    private func checkACLs() {
        context.planACLs(client) { [self] result in
            switch result {
            case .failure(let failure): findings.append(failure)
            case .success(let steps) where !steps.isEmpty:
                add(.selected, "\(steps.count) ACLs would be copied.")
            case .success: break
            }
            checkUsers()
        }
    }

    private func checkUsers() {
        // An empty list also selects all users. Apache Kafka sends no response if it denies `nil`.
        client.send(DescribeUserScramCredentialsRequest(users: [])) { [self] result in
            switch result {
            case .failure(let failure): findings.append(failure)
            case .success(let response) where response.errorCode != 0:
                let error = KafkaError(code: response.errorCode)
                findings.append(LinkFinding(error, "", "DescribeUserScramCredentials"))
            case .success(let response):
                let scram = context.image.security.scram
                for user in response.results
                where user.credentialInfos.contains(where: {
                    scram[ScramCredentialKey(user: user.user, mechanism: $0.mechanism)] == nil
                }) {
                    add(.user, "SCRAM credentials cannot be copied. Create them here.", user.user)
                }
            }
            then(findings)
        }
    }

    private func add(_ kind: LinkFinding.Kind, _ message: String, _ subject: String = "") {
        findings.append(LinkFinding(kind, subject, message))
    }

    /// Returns `true` also if the source did not report the operations.
    private static func allows(_ operation: ACLOperation, _ operations: Int32?) -> Bool {
        guard let operations, operations != .min else { return true }
        return operations & (1 << Int32(operation.rawValue)) != 0
    }
}
