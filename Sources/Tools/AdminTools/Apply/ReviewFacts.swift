import ClusterFile
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import MartletClient
import ToolSupport

/// The facts from which the effect of a plan follows.
extension ClusterConnection {
    /// Reads what decides whether the plan frees records, and nothing if it cannot.
    func retentionReview(of plan: ClusterPlan, _ current: ClusterSpec) throws -> RetentionReview {
        let owners = plan.changes.filter(\.concernsRecords).compactMap { change in
            if case .configure(let owner, _) = change.action { owner } else { nil }
        }
        var brokers: [BrokerLayers] = []
        var resources = current.resources
        var hidesTopics = false
        try retrying {
            if !owners.isEmpty { brokers = try brokerLayers() }
            guard owners.contains(where: { $0.section == .brokers }) else { return }
            let all = try topics { _ in .configs }
            resources = try all.compactMap { try unlessDenied($0.get) }
            hidesTopics = try resources.count < all.count || !describesAllTopics()
        }
        return RetentionReview(resources: resources, brokers: brokers, hidesTopics: hidesTopics)
    }

    /// - Parameter acls: the cluster's ACLs; nil if the user's rights do not matter.
    func accessFacts(acls: [(acl: ACL, place: Place)]?) throws -> AccessFacts {
        var facts = AccessFacts()
        facts.user = user
        facts.mechanism = mechanism
        try retrying {
            facts.brokers = try brokerLayers()
            guard let acls else { return }
            facts.observed = try rights(onTopics: AccessFacts.sampleTopics(for: acls.map(\.acl)))
            var request = DescribeClusterRequest()
            request.includeClusterAuthorizedOperations = true
            let response = try session.call { [request] in
                try await $0.send(request, to: .any).response
            }
            try check(response.errorCode, response.errorMessage)
            let bits = response.clusterAuthorizedOperations
            for operation in ACLResource.cluster.operations where bits != .min {
                facts.observed[AccessRight(operation)] = bits & 1 << operation.rawValue != 0
            }
        }
        return facts
    }

    /// Throws if the user may not describe a topic that the plan creates. It may exist, and its
    /// configs would then be neither compared nor set.
    func checkNewTopics(of plan: ClusterPlan) throws {
        var places: [String: Place] = [:]
        for change in plan.changes {
            if case .createTopic(let name, _) = change.action { places[name] = change.place }
        }
        var described: [AccessRight: Bool] = [:]
        try retrying { described = try rights(onTopics: places.keys.sorted()) }
        for (name, place) in places.sorted(by: { $0.key < $1.key })
        where described[.init(.describe, topic: name)] == false {
            throw ClusterFileError(
                place,
                "This user may not describe the topic \(name), which may exist. Grant it "
                    + "DESCRIBE on the topic first, or remove the topic from the file.")
        }
    }

    /// Returns whether the user may describe an unused topic while an ACL denies that to all.
    func testsAsSuperUser() throws -> Bool {
        let name = "martlet-apply-test-\(UInt32.random(in: 0...UInt32.max))"
        let rule = AccessRule(ACL(.deny, "User:*", .describe, .topic, name))
        // All requests go to one broker, which enforces the ACL once it lists it.
        guard let id = try brokers(waiting: 0, { _ in true }).first else {
            throw Failure("No broker is running.", remedy: "Add --wait.")
        }
        let broker = AdminTarget.broker(BrokerID(id))
        let isAllowed = Result {
            try retrying { try session.call { try await $0.createACLs([rule]).first?.get() } }
            try awaitACL(onTopic: name, at: broker)
            return try rights(onTopics: [name], at: broker)[.init(.describe, topic: name)] == true
        }
        do {
            try retrying { _ = try session.call { try await $0.deleteACLs([rule]).first?.get() } }
        } catch {
            throw Failure(
                "Cannot delete the temporary ACL on the topic \(name): \(error.cause)",
                remedy: "Delete it with martlet acls, and run the command again.")
        }
        return try isAllowed.get()
    }

    private func awaitACL(onTopic name: String, at broker: AdminTarget) throws {
        let any: Int8 = 1
        let request = DescribeAclsRequest(
            resourceTypeFilter: ACLResource.topic.rawValue, resourceNameFilter: name,
            patternTypeFilter: ACLPattern.literal.rawValue, principalFilter: nil, hostFilter: nil,
            operation: any, permissionType: any)
        let deadline = Deadline(milliseconds: Self.propagationTimeout)
        while true {
            let response = try session.call { try await $0.send(request, to: broker).response }
            try check(response.errorCode, response.errorMessage)
            guard response.resources.isEmpty else { return }
            guard !deadline.hasPassed else {
                throw Failure(
                    "A broker has not received a new ACL in time.",
                    remedy: "Check the cluster with martlet doctor, and run the command again.")
            }
            Clocks.pause(milliseconds: 50)
        }
    }

    /// Returns whether the user may describe each topic, which need not exist.
    private func rights(
        onTopics names: [String], at target: AdminTarget = .any
    ) throws -> [AccessRight: Bool] {
        var rights: [AccessRight: Bool] = [:]
        for batch in names.batches(of: BulkLimits.topics) {
            var request = MetadataRequest(topics: batch.map { .init(name: $0) })
            request.allowAutoTopicCreation = false
            let response = try session.call { [request] in
                try await $0.send(request, to: target, versions: 4...Int16.max).response
            }
            try check(response.errorCode)
            for topic in response.topics {
                let error = KafkaError(code: topic.errorCode)
                guard let name = topic.name, error != .invalidTopicException else { continue }
                rights[.init(.describe, topic: name)] = error != .topicAuthorizationFailed
            }
        }
        return rights
    }

    /// Returns false if a list of topics may be incomplete, which no error would show.
    private func describesAllTopics() throws -> Bool {
        do {
            guard let acls = try unlessDenied(acls) else { return false }
            return try !rights(onTopics: AccessFacts.sampleTopics(for: acls)).values.contains(false)
        } catch let error as ClientError where error.kafkaError == .securityDisabled {
            return true
        }
    }

    /// Returns the configs of the live brokers; none if the user may not describe them.
    private func brokerLayers() throws -> [BrokerLayers] {
        let ids = try brokers(waiting: 0) { _ in true }
        let names = ids.map { ConfigResource.broker(BrokerID($0)) }
        let found = try session.call {
            try await $0.describeConfigs(names, includingSynonyms: true)
        }
        let brokers = try unlessDenied {
            try zip(ids, names).map { id, name in
                guard let entries = try found[name]?.get() else {
                    throw ClientError.malformedResponse("no configs for broker \(id)")
                }
                return BrokerLayers(id: id, entries)
            }
        }
        return brokers ?? []
    }

    private func check(_ code: Int16, _ message: String? = nil) throws(ClientError) {
        if code != 0 { throw .broker(KafkaError(code: code), message: message) }
    }

    /// Returns nil if the user lacks the permission to read something.
    private func unlessDenied<Value>(_ read: () throws -> Value) throws -> Value? {
        do { return try read() } catch let error as ClientError
            where [.clusterAuthorizationFailed, .topicAuthorizationFailed].contains(
                error.kafkaError)
        {
            return nil
        }
    }
}

extension BrokerLayers {
    fileprivate init(id: Int32, _ entries: [ConfigEntry]) {
        self.init(id: id)
        for synonym in entries.flatMap(\.synonyms) {
            switch synonym.source {
            case .dynamicBroker: own[synonym.name] = synonym.value ?? ""
            case .dynamicDefaultBroker: shared[synonym.name] = synonym.value ?? ""
            case .staticBroker: file[synonym.name] = synonym.value ?? ""
            default: defaults[synonym.name] = synonym.value
            }
        }
    }
}
