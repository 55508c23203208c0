import ClusterFile
import KafkaConfig
import KafkaSecurity
import KafkaText
import MartletClient
import ToolSupport

/// Reads the state of a cluster.
struct ClusterConnection {
    /// How long metadata may take to reach a broker, in milliseconds.
    static let propagationTimeout = 30_000

    /// How much of a topic is read.
    enum TopicDetail { case nothing, layout, configs }

    let session: AdminSession
    private let settings: AdminSettings

    init(_ options: ParsedOptions) throws {
        var settings = AdminSettings(network: .init(bootstrap: []))
        settings.network.clientID = "martlet-apply"
        settings.endsUnreachable = true
        if let path = options.value("--command-config") {
            try settings.apply(try ClientOptions.properties(path))
        }
        settings.network.bootstrap = try BrokerAddress.list(
            try options.required("--bootstrap-server"))
        self.settings = settings
        session = AdminSession(try Admin(settings))
    }

    /// The name of the connection's user; nil with a certificate, a ticket or a token.
    var user: String? {
        switch settings.network.sasl {
        case .plain(let name, _)?, .scram(_, let name, _)?: name
        case nil: settings.network.tls == nil ? "ANONYMOUS" : nil
        default: nil
        }
    }

    /// The SCRAM mechanism of the connection's password, if it has one.
    var mechanism: ClusterSpec.Mechanism? {
        if case .configured(let source)? = settings.network.sasl, case .settings = source.origin {
            return nil
        }
        return settings.network.sasl.flatMap { .init(rawValue: $0.mechanism.rawValue) }
    }

    /// Returns whether a password authenticates; nil if the listener cannot verify it.
    func accepts(_ password: String, for account: ClusterSpec.Account) throws -> Bool? {
        guard settings.network.sasl != nil else { return nil }
        var settings = settings
        settings.network.sasl = .scram(
            account.mechanism == .sha256 ? .sha256 : .sha512, username: account.user,
            password: Secret(password))
        let probe = AdminSession(try Admin(settings))
        defer { probe.close() }
        do {
            _ = try probe.call { try await $0.describeCluster() }
            return true
        } catch let error as ClientError {
            if error.kafkaError == .saslAuthenticationFailed { return false }
            guard error.kafkaError == .unsupportedSaslMechanism else { throw error }
            return nil
        }
    }

    /// Returns the IDs of the live brokers, once `isEnough` accepts them or `seconds` have passed.
    func brokers(waiting seconds: Int, _ isEnough: ([Int32]) -> Bool) throws -> [Int32] {
        let deadline = Deadline(milliseconds: seconds * 1000)
        while true {
            do {
                let nodes = try session.call { try await $0.describeCluster() }.nodes
                let ids = nodes.map(\.id.rawValue)
                if isEnough(ids) || deadline.hasPassed { return ids }
            } catch let error as ClientError where error.isTransient && !deadline.hasPassed {
                // The cluster is still starting.
            }
            Clocks.pause(milliseconds: 500)
        }
    }

    /// Returns the cluster's state as a file.
    func export(waiting seconds: Int, _ console: Console) throws -> String {
        let ids = try brokers(waiting: seconds) { !$0.isEmpty }
        let nodes = try session.call { try await $0.describeCluster(includingFenced: true) }.nodes
        for node in nodes where node.isFenced {
            console.error("Warning: Broker \(node.id) is offline, so its configs are not exported.")
        }
        var scope = ClusterSpec()
        scope.resources = ids.map { .init(.broker($0)) }
        scope.resources.append(.init(.broker(nil)))
        for section in ClusterSpec.Section.allCases { scope.sections[section] = .cluster }
        let state = try state(for: scope, all: Set(ClusterSpec.Section.allCases)) {
            $0.hasPrefix("__") ? .nothing : .configs
        }
        for case .quota(let entity) in state.resources.map(\.owner)
        where entity.values.contains(UTF8Key(ClusterSpec.defaultEntity)) {
            throw Failure(
                "A quota is set for the literal name <default>, which in a file means the default.",
                remedy: "Delete that quota with martlet configs.")
        }
        return state.yaml
    }

    /// Reads the part of the state that concerns `wanted`, which needs fewer permissions.
    ///
    /// - Throws: `ClusterFileError` with the place of the section that cannot be read.
    func state(for wanted: ClusterSpec, pruning options: ClusterPlan.Options) throws -> ClusterSpec
    {
        let pruned = Set(options.pruning.compactMap { ClusterSpec.Section(rawValue: $0.rawValue) })
        return try state(for: wanted, all: pruned) { name in
            guard pruned.contains(.topics), options.covers(name) else { return .nothing }
            return ClusterPlan.isInternal(name) ? .layout : .configs
        }
    }

    /// - Parameters:
    ///   - all: the sections that are read even if `wanted` lists none of their items.
    ///   - unlisted: what to read of a topic that `wanted` does not list.
    private func state(
        for wanted: ClusterSpec, all: Set<ClusterSpec.Section>, unlisted: (String) -> TopicDetail
    ) throws -> ClusterSpec {
        var state = ClusterSpec()
        for section in ClusterSpec.Section.allCases {
            let owners = wanted.resources.map(\.owner).filter { $0.section == section }
            let isListed =
                !owners.isEmpty || section == .users && !wanted.credentials.isEmpty
                || section == .acls && !wanted.acls.isEmpty
            guard let place = wanted.sections[section], isListed || all.contains(section) else {
                continue
            }
            do {
                try retrying { try read(section, owners, unlisted, into: &state) }
                state.sections[section] = .cluster
            } catch let error as ClientError {
                let lacksAuthorizer = error.kafkaError == .securityDisabled
                if lacksAuthorizer, !isListed { continue }
                let message =
                    "Cannot read the cluster's \(section): \(error.cause)"
                    + (lacksAuthorizer ? ". Set authorizer.class.name on all nodes." : "")
                guard place != .cluster else { throw Failure(message) }
                throw ClusterFileError(place, message)
            }
        }
        return state
    }

    /// Returns the topics that are not empty.
    func topicsWithRecords(among names: [String]) throws -> Set<String> {
        let topics = try session.call { try await $0.describeTopics(names) }
        let partitions = try topics.flatMap { name, result in
            try result.get().partitions.map { TopicPartition(topic: name, partition: $0.partition) }
        }
        let specs = Dictionary(partitions.map { ($0, OffsetSpec.earliest) }) { $1 }
        let starts = try session.call { try await $0.listOffsets(specs) }
            .compactMapValues { try $0.get().offset }
        let ends = try session.call { try await $0.confirmedEndOffsets(partitions) }
        return Set(partitions.filter { ends[$0] == nil || starts[$0] != ends[$0] }.map(\.topic))
    }

    /// Repeats a request while it fails because a broker has outdated metadata or is restarting.
    func retrying(_ body: () throws -> Void) throws {
        let deadline = Deadline(milliseconds: Self.propagationTimeout)
        while true {
            do {
                return try body()
            } catch let error as ClientError where error.isTransient && !deadline.hasPassed {
                Clocks.pause(milliseconds: 200)
            }
        }
    }

    private func read(
        _ section: ClusterSpec.Section, _ owners: [ClusterSpec.Owner],
        _ unlisted: (String) -> TopicDetail, into state: inout ClusterSpec
    ) throws {
        switch section {
        case .topics:
            let listed = Set(owners)
            let found = try topics { listed.contains(.topic($0)) ? .configs : unlisted($0) }
            state.resources += try found.map { try $0.get() }
        case .brokers:
            state.resources += try withConfigs(owners.map { .init($0) }).map { try $0.get() }
        case .users: state.credentials = try credentials()
        case .acls: state.acls = try acls().map { ($0, .cluster) }
        case .quotas:
            let quotas = try session.call { try await $0.listClientQuotas([:]) }
            state.resources += quotas.map { entity, values in
                .init(
                    .quota(entity.mapValues { $0.map { UTF8Key($0) } }),
                    configs: values.mapValues { .init(ClusterSpec.text(ofQuota: $0)) })
            }
        }
    }

    func acls() throws -> [ACL] {
        try session.call { try await $0.describeACLs(AccessRule(pattern: nil)) }.map(ACL.init)
    }

    /// Returns the topics that the user may describe, or the errors of reading their configs.
    func topics(
        _ detail: (String) -> TopicDetail
    ) throws -> [Result<ClusterSpec.Resource, ClientError>] {
        let found = try session.call { try await $0.describeTopics() }
        var topics: [TopicDetail: [ClusterSpec.Resource]] = [:]
        for (name, result) in found.sorted(by: { $0.key < $1.key }) where detail(name) != .nothing {
            let partitions = try result.get().partitions
            var topic = ClusterSpec.Resource(.topic(name))
            topic.partitions = Int32(partitions.count)
            // A partition has additional replicas while it is being reassigned.
            topic.replicationFactor = partitions.map { Int16(clamping: $0.replicas.count) }.min()
            topic.isOffline = partitions.contains { $0.leader == nil }
            topic.hasOfflineReplicas = partitions.contains { !$0.offlineReplicas.isEmpty }
            topics[detail(name), default: []].append(topic)
        }
        return try withConfigs(topics[.configs] ?? [])
            + (topics[.layout] ?? []).map { .success($0) }
    }

    /// Adds the configs that are set on each topic or broker itself, and those a topic inherits.
    private func withConfigs(
        _ resources: [ClusterSpec.Resource]
    ) throws -> [Result<ClusterSpec.Resource, ClientError>] {
        try resources.batches(of: BulkLimits.topics).flatMap { batch in
            let names = batch.compactMap(\.owner.configResource)
            let found = try session.call {
                try await $0.describeConfigs(names, includingSynonyms: true)
            }
            return zip(batch, names).map { resource, name in
                let missing = ClientError.malformedResponse("no configs for \(resource.owner)")
                return (found[name] ?? .failure(missing)).map { resource.adding($0, of: name) }
            }
        }
    }

    private func credentials() throws -> [ClusterSpec.Credential] {
        let users = try session.call { try await $0.describeScramCredentials(exactUsers: nil) }
        return try users.sortedByKey().flatMap { user, result in
            let counts = try result.get()
            return ClusterSpec.Mechanism.allCases.compactMap { mechanism in
                counts[mechanism.scram].map {
                    ClusterSpec.Credential(.init(user, mechanism), iterations: $0)
                }
            }
        }
    }
}

extension ClusterSpec.Resource {
    fileprivate func adding(_ entries: [ConfigEntry], of name: ConfigResource) -> Self {
        let source: ConfigEntry.Source =
            name.kind == .topic
            ? .topic : name.name.isEmpty ? .dynamicDefaultBroker : .dynamicBroker
        var resource = self
        for entry in entries where entry.source == source {
            // A key also has this source if only its synonym is set.
            let own = entry.synonyms.first { $0.source == source }
            resource.configs[own?.name ?? entry.name] = .init(
                own?.value ?? entry.value, isSecret: entry.isSensitive)
        }
        for entry in entries where source == .topic {
            guard entry.source == source else {
                resource.inherited[entry.name] = entry.value
                continue
            }
            // Only the first synonym has the unit of the topic's key.
            let next = entry.synonyms.first { $0.source != source }
            if next?.name == TopicConfigs.synonyms(entry.name).first?.name {
                resource.inherited[entry.name] = next?.value
            }
        }
        return resource
    }
}
