import ClusterFile
import KafkaSecurity
import MartletClient

extension ClusterPlan.Action {
    /// Whether the cluster can validate the action without performing it.
    var canBeValidated: Bool {
        switch self {
        case .createTopic, .addPartitions, .configure: true
        default: false
        }
    }

    /// Sends the request. It also succeeds if an earlier attempt or another client has made the
    /// change, which the broker that was read may not have known yet.
    func send(_ admin: Admin, validateOnly: Bool) async throws(ClientError) {
        for case .failure(let error) in try await results(admin, validateOnly) {
            switch (self, error) {
            case (.createTopic, .broker(.topicAlreadyExists, _)),
                (.deleteTopic, .broker(.unknownTopicOrPartition, _)),
                (.deleteCredential, .broker(.resourceNotFound, _)):
                break
            case (.addPartitions(let name, let total), .broker(.invalidPartitions, _)):
                let topic = try await admin.describeTopics([name])[name]?.get()
                guard topic?.partitions.count == Int(total) else { throw error }
            default: throw error
            }
        }
    }

    private func results(
        _ admin: Admin, _ validateOnly: Bool
    ) async throws(ClientError) -> [Result<Void, ClientError>] {
        switch self {
        case .createTopic(let name, let topic):
            let new = NewTopic(
                name, partitions: topic.partitions, replicationFactor: topic.replicationFactor,
                configs: topic.configs.compactMapValues(\.value))
            return try await admin.createTopics([new], validateOnly: validateOnly).values
                .map { $0.map { _ in } }
        case .addPartitions(let name, let total):
            return Array(
                try await admin.createPartitions([name: total], validateOnly: validateOnly).values)
        case .configure(.quota(let entity), let changes):
            let quotas = [
                entity.mapValues { $0?.string }: changes.mapValues {
                    $0?.value.flatMap(Double.init)
                }
            ]
            return Array(
                try await admin.alterClientQuotas(quotas, validateOnly: validateOnly).values)
        case .configure(let owner, let changes):
            guard let name = owner.configResource else { preconditionFailure("\(owner)") }
            let configs = changes.mapValues { $0?.value.map(ConfigChange.set) ?? .delete }
            return Array(
                try await admin.alterConfigs([name: configs], validateOnly: validateOnly).values)
        case .createACL, .deleteACL: preconditionFailure("ACLs are sent in batches")
        case .setPassword(let account, let password, let iterations):
            let new = ScramCredential(
                account.mechanism.scram, password: password, iterations: iterations)
            return Array(try await admin.alterScramCredentials(set: [account.user: [new]]).values)
        case .deleteCredential(let account):
            let old = [account.user: [account.mechanism.scram]]
            return Array(try await admin.alterScramCredentials(delete: old).values)
        case .deleteTopic(let name): return Array(try await admin.deleteTopics([name]).values)
        }
    }
}

extension ClusterSpec.Owner {
    /// The owner in requests for configs; nil for a quota entity.
    var configResource: ConfigResource? {
        switch self {
        case .topic(let name): .topic(name)
        case .broker(let id): ConfigResource(.broker, id.map { String($0) } ?? "")
        case .quota: nil
        }
    }
}

extension ClusterSpec.Mechanism {
    /// The mechanism in requests.
    var scram: ScramMechanism { self == .sha256 ? .sha256 : .sha512 }
}

extension AccessRule {
    /// Creates the rule that is, or as a filter matches, exactly this ACL.
    init(_ acl: ACL) {
        self.init(
            .init(rawValue: acl.resource.rawValue), acl.name,
            pattern: .init(rawValue: acl.pattern.rawValue), principal: acl.principal,
            host: acl.host, operation: .init(rawValue: acl.operation.rawValue),
            permission: .init(rawValue: acl.permission.rawValue))
    }
}

extension ACL {
    /// Converts an ACL of a response. Throws if it has a code that this version does not know.
    init(_ rule: AccessRule) throws(ClientError) {
        guard let permission = ACLPermission(rawValue: rule.permission?.rawValue ?? 0),
            let operation = ACLOperation(rawValue: rule.operation?.rawValue ?? 0),
            let resource = ACLResource(rawValue: rule.resource?.rawValue ?? 0),
            let pattern = ACLPattern(rawValue: rule.pattern?.rawValue ?? 0),
            let principal = rule.principal, let name = rule.name, let host = rule.host
        else { throw .malformedResponse("an ACL of \(rule.principal ?? "") has an unknown code") }
        self.init(permission, principal, operation, resource, name, pattern, host: host)
    }
}
