import ClusterController
import KafkaProtocol
import KafkaSecurity
import NodeStatus

/// The steps that give this cluster the source's ACLs. They delete only ACLs that the link created.
struct ACLPlan {
    private(set) var steps: [LinkStep] = []

    /// - Parameter promoted: the topics whose literal ACLs no longer follow the source.
    init(_ link: LinkSettings, _ image: MetadataImage, source: [ACL], promoted: Set<String>) {
        func isFrozen(_ acl: ACL) -> Bool {
            acl.resource == .topic && acl.pattern == .literal && promoted.contains(acl.name)
        }
        let wanted = source.filter { Self.selects($0, link, image) }
        let local = image.acls(ownedBy: link)
        let existing = Set(local.map(\.acl))
        let kept = Set(wanted)
        let added = wanted.filter { !existing.contains($0) && !isFrozen($0) }
        let removed = local.filter { $0.isOwned && !kept.contains($0.acl) && !isFrozen($0.acl) }
        // No state in between allows more than the old or the new ACLs.
        for (adding, removing): (ACLPermission, ACLPermission) in [
            (.deny, .allow), (.allow, .deny),
        ] {
            steps += added.filter { $0.permission == adding }.map(Self.addition)
            for entry in removed where entry.acl.permission == removing {
                steps.append(LinkStep(.removeACL))
                steps[steps.count - 1].text = "\(entry.id)"
            }
        }
    }

    private static func selects(_ acl: ACL, _ link: LinkSettings, _ image: MetadataImage) -> Bool {
        link.copies(acl, topics: image.topics.names) { image.linkState(of: $0)?.linkID == link.id }
    }

    private static func addition(_ acl: ACL) -> LinkStep {
        var step = LinkStep(.addACL)
        step.acl = .init(
            resourceType: acl.resource.rawValue, resourceName: acl.name,
            resourcePatternType: acl.pattern.rawValue, principal: acl.principal, host: acl.host,
            operation: acl.operation.rawValue, permissionType: acl.permission.rawValue)
        return step
    }
}

extension SourceClient {
    /// Requests all ACLs. `then` receives `nil` if the source has no authorizer.
    func acls(then: @escaping Then<[ACL]?>) {
        let request = DescribeAclsRequest(
            resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1,
            principalFilter: nil, hostFilter: nil, operation: 1, permissionType: 1)
        send(request) { result in
            then(
                result.flatMap { response in
                    switch KafkaError(code: response.errorCode) {
                    case .none: .success(response.resources.flatMap(Self.acls))
                    case .securityDisabled: .success(nil)
                    case let error: .failure(LinkFinding(error, "", "DescribeAcls"))
                    }
                })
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

extension LinkContext {
    /// Plans the ACLs. `then` receives no steps if the link or either cluster has none.
    func planACLs(_ client: SourceClient, then: @escaping SourceClient.Then<[LinkStep]>) {
        guard settings.acls != .none else { return then(.success([])) }
        client.acls { [self] result in
            then(
                result.flatMap { source in
                    guard let source else { return .success([]) }
                    let promoted = Set(states.filter { !$0.value.phase.isCopy }.keys)
                    let plan = ACLPlan(settings, image, source: source, promoted: promoted)
                    if host.controller.settings.authorization != nil || plan.steps.isEmpty {
                        return .success(plan.steps)
                    }
                    return .failure(
                        LinkFinding(
                            .unsupported, "",
                            "The source's ACLs are not copied, because this cluster has no "
                                + "authorizer. Set authorizer.class.name, or acls=none."))
                })
        }
    }
}
