import KafkaSecurity

/// An operation on a resource.
package struct AccessRight: Hashable, Sendable, CustomStringConvertible {
    package let operation: ACLOperation
    package let resource: ACLResource
    package let name: String

    /// Creates a right on the cluster, or else on a topic.
    package init(_ operation: ACLOperation, topic: String? = nil) {
        self.operation = operation
        resource = topic == nil ? .cluster : .topic
        name = topic ?? ACLResource.clusterName
    }

    package var description: String {
        "\(operation.name) on the " + (resource == .cluster ? "cluster" : "topic \(name)")
    }
}

/// What a client can find out about its own access and that of the nodes. No broker reveals the
/// values of `super.users` and `allow.everyone.if.no.acl.found`, or the nodes' credentials.
package struct AccessFacts: Sendable {
    /// A part of a topic's name that no ACL is expected to have.
    private static let unusedName = "martlet-apply-unused"

    /// The name of the user who applies the plan; nil if it is unknown.
    package var user: String?
    /// The SCRAM mechanism with which that user authenticates, if any.
    package var mechanism: ClusterSpec.Mechanism?
    /// Whether that user is a super user, if that was tested.
    package var isSuperUser: Bool?
    /// Whether that user has a right now, as the cluster reports it.
    package var observed: [AccessRight: Bool] = [:]
    /// The live brokers; none if the user may not describe their configs.
    package var brokers: [BrokerLayers] = []

    package init() {}

    /// Returns a topic's name for each set of topics that the ACLs distinguish.
    package static func sampleTopics(for acls: [ACL]) -> [String] {
        let names = acls.filter { $0.resource == .topic && $0.name.hasOnlyTopicCharacters }
            .map { $0.pattern == .prefixed ? $0.name + unusedName : $0.name }
        return Set(names + [unusedName]).sorted()
    }

    /// Whether nothing shows that the user is not a super user.
    package var mayBeSuperUser: Bool {
        isSuperUser ?? (mayBeSet("super.users") && !observed.values.contains(false))
    }

    /// Returns whether a key with a hidden value may be in the nodes' files.
    func mayBeSet(_ key: String) -> Bool {
        brokers.isEmpty || brokers.contains { $0.file[key] != nil }
    }

    /// The name of the nodes' user; nil if it is unknown.
    var nodeUser: String? {
        let logins = brokers.flatMap(\.nodeLogins)
        let isPlain = !logins.isEmpty && logins.allSatisfy { $0.security == "PLAINTEXT" }
        return isPlain ? Principal.anonymous.name : nil
    }

    /// Returns whether the nodes may authenticate with a mechanism.
    func nodesMayUse(_ mechanism: ClusterSpec.Mechanism) -> Bool {
        brokers.isEmpty
            || brokers.flatMap(\.nodeLogins).contains { $0.mechanism == mechanism.rawValue }
    }
}
