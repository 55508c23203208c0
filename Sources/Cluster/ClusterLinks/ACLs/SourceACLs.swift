import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus

extension SourceClient {
    /// Requests all ACLs. `then` receives `nil` if the source has no authorizer.
    func acls(then: @escaping Then<[ACL]?>) {
        let request = DescribeAclsRequest(
            resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1,
            principalFilter: nil, hostFilter: nil, operation: 1, permissionType: 1)
        let disabled = KafkaError.securityDisabled.rawValue
        sendOptional(request, errorCode: { $0.errorCode == disabled ? 0 : $0.errorCode }) {
            result in
            then(result.map { $0.errorCode == disabled ? nil : $0.resources.flatMap(Self.acls) })
        }
    }

    /// Omits the ACLs of resources and operations that this cluster does not have.
    private static func acls(of entry: DescribeAclsResponse.DescribeAclsResource) -> [ACL] {
        entry.acls.compactMap { rule in
            guard let resource = ACLResource(rawValue: entry.resourceType),
                let pattern = ACLPattern(rawValue: entry.patternType),
                let operation = ACLOperation(rawValue: rule.operation),
                let permission = ACLPermission(rawValue: rule.permissionType)
            else { return nil }
            return ACL(
                permission, rule.principal, operation, resource, entry.resourceName, pattern,
                host: rule.host)
        }
    }
}

/// The result of a comparison of both clusters' ACLs.
struct ACLChanges {
    var steps: [LinkStep] = []
    /// `nil` if the link or the source has no ACLs.
    var plan: ACLPlan?
    /// The findings with items.
    var obstacles: [LinkFinding] = []
}

extension LinkContext {
    /// The pause after which a request that the source does not support is repeated, in ms. A
    /// source that closes the connection on it also ends the link's other requests.
    private static let unsupportedPauseMs: Int64 = 10_000

    /// Plans the ACLs. `then` receives no steps if the link or either cluster has none. A failure
    /// that will last has the item `acls`.
    func planACLs(
        _ client: SourceClient, _ cluster: SourceCluster,
        then: @escaping SourceClient.Then<ACLChanges>
    ) {
        guard settings.acls != .none else { return then(.success(ACLChanges())) }
        sourceACLs(client) { [self] result in
            guard case .success(let source?) = result else {
                return then(result.map { _ in ACLChanges() })
            }
            let moved = MovedApplications(settings, image, states: states, cluster, source: source)
            let plan = ACLPlan(settings, image, source: source, moved)
            addGroups(to: plan, client, cluster) { [self] result in
                switch result {
                case .failure(let failure): then(.failure(failure))
                case .success(let plan): conclude(plan, client, cluster, then: then)
                }
            }
        }
    }

    /// An ACL can reveal a topic that the source hides from the link's principal.
    private func conclude(
        _ plan: ACLPlan, _ client: SourceClient, _ cluster: SourceCluster,
        then: @escaping SourceClient.Then<ACLChanges>
    ) {
        var changes = ACLChanges(
            steps: plan.steps(), plan: plan, obstacles: LinkFinding.keeping(plan.leftovers))
        guard changes.steps.isEmpty || host.controller.settings.authorization != nil else {
            return then(.failure(Self.noAuthorizer))
        }
        let names = plan.unknownTopics.filter { cluster.topics[$0] == nil }
        guard !names.isEmpty else { return then(.success(changes)) }
        client.metadata(of: names) { result in
            then(
                result.map { found in
                    for name in names {
                        guard case .failure(let failure) = found.topic(name, copiedAs: nil),
                            failure.kind == .denied
                        else { continue }
                        changes.obstacles.append(failure.about(.topic(name)))
                    }
                    return changes
                })
        }
    }

    private static let noAuthorizer = LinkFinding(
        .unsupported, "",
        "The source's ACLs are not copied, because this cluster has no authorizer. Set "
            + "authorizer.class.name, or acls=none."
    ).about(.acls)

    private func sourceACLs(_ client: SourceClient, then: @escaping SourceClient.Then<[ACL]?>) {
        if let (failure, atMs) = unsupportedACLs,
            host.now.monotonicMs - atMs < Self.unsupportedPauseMs
        {
            return then(.failure(failure))
        }
        client.acls { [self] result in
            guard case .failure(let cause) = result, cause.kind != .unavailable else {
                return then(result)
            }
            let remedy = " Its ACLs are not copied. To manage them here instead, set acls=none."
            let failure = LinkFinding(cause.kind, "", cause.message + remedy).about(.acls)
            if cause.kind == .unsupported { unsupportedACLs = (failure, host.now.monotonicMs) }
            then(.failure(failure))
        }
    }

    /// Finds the topics of the groups whose ACLs differ, if some of them may have moved.
    private func addGroups(
        to plan: ACLPlan, _ client: SourceClient, _ cluster: SourceCluster,
        then: @escaping SourceClient.Then<ACLPlan>
    ) {
        let acls = plan.groupACLs
        guard plan.moved.isSplit, !acls.isEmpty else { return then(.success(plan)) }
        client.groups(in: cluster) { listed, failures in
            let groups = listed.filter { group in acls.contains { $0.covers(group.id) } }
            client.offsets(of: groups, in: Set(plan.moved.topics.keys)) { results in
                var plan = plan
                var failures = failures
                for (group, result) in zip(groups, results) {
                    switch result {
                    case .success(let found):
                        plan.moved.add(
                            group: group.id, topics: found.offsets.map(\.partition.topic))
                    case .failure(let failure): failures.append(failure)
                    }
                }
                // A group that stays unreadable is judged by its ACL's principal.
                let outage = failures.first { $0.kind == .unavailable }
                then(outage.map { .failure($0) } ?? .success(plan))
            }
        }
    }
}
