import ConnectWorkerCore
import MartletClient

/// Copies the configs and ACLs of source topics to their remote topics. An error stays with its
/// topic or job.
struct MirrorSync {
    private static let withoutConfigs = "set sync.topic.configs.enabled=false"
    private static let withoutACLs = "set sync.topic.acls.enabled=false"

    private let settings: MirrorSettings
    private let source: Admin
    private let target: Admin
    /// The errors so far. Each names its topic or job.
    private(set) var errors: [String] = []

    init(_ settings: MirrorSettings, _ clients: MirrorClients) {
        self.settings = settings
        source = clients.source
        target = clients.target
    }

    private func remote(_ topic: String) -> String {
        settings.replicationPolicy.remoteTopic(topic, of: settings.source)
    }

    // MARK: Configs

    /// Returns the configs to copy, for the source topics whose configs can be read.
    ///
    /// - Parameter areNew: whether the remote topics cannot be created without them.
    mutating func sourceConfigs(
        of topics: [String], areNew: Bool
    ) async -> [String: [String: String]] {
        var found: [String: [String: String]] = [:]
        for (topic, reply) in await configs(of: topics, source) {
            do throws(ClientError) { found[topic] = try reply.get() } catch {
                guard error.kafkaError != .unknownTopicOrPartition else { continue }
                let alternative = areNew ? "create \(remote(topic))" : Self.withoutConfigs
                errors.append(
                    error.report(
                        "cannot read the configs of topic \(topic) in cluster \(settings.source)"
                            + (areNew ? ", so it is not mirrored yet" : ""),
                        error.isDenial ? "Allow DescribeConfigs on it, or \(alternative)" : nil))
            }
        }
        return found
    }

    /// Returns each topic's explicitly set configs, except sensitive and excluded ones.
    private func configs(
        of topics: [String], _ admin: Admin
    ) async -> [(topic: String, configs: Result<[String: String], ClientError>)] {
        let resources = topics.map(ConfigResource.topic)
        let replies = await results(for: resources) { () throws(ClientError) in
            try await admin.describeConfigs(resources)
        }
        return topics.map { topic in
            let configs = Result { () throws(ClientError) in
                var configs: [String: String] = [:]
                for entry in try replies.reply(for: .topic(topic))
                where entry.source == .topic && !entry.isSensitive {
                    if settings.copies(config: entry.name) { configs[entry.name] = entry.value }
                }
                return configs
            }
            return (topic, configs)
        }
    }

    /// Sets and deletes the configs of existing remote topics. A topic whose configs cannot be read
    /// is left unchanged.
    mutating func syncConfigs(of topics: [String]) async {
        let wanted = await sourceConfigs(of: topics, areNew: false).sorted { $0.key < $1.key }
        let found = await configs(of: wanted.map { remote($0.key) }, target)
        var changes: [ConfigResource: [String: MartletClient.ConfigChange]] = [:]
        for (wanted, (name, reply)) in zip(wanted.map(\.value), found) {
            do throws(ClientError) {
                let old = try reply.get()
                let own = old.filter { wanted[$0.key] == nil }
                    .mapValues { _ in MartletClient.ConfigChange.delete }
                    .merging(wanted.filter { old[$0.key] != $0.value }.mapValues { .set($0) }) {
                        $1
                    }
                if !own.isEmpty { changes[.topic(name)] = own }
            } catch { reportSync(of: name, error) }
        }
        let target = target
        let replies = await results(for: Array(changes.keys)) { () throws(ClientError) in
            try await target.alterConfigs(changes)
        }
        for resource in changes.keys.sorted() {
            do throws(ClientError) { try replies.reply(for: resource) } catch {
                reportSync(of: resource.name, error)
            }
        }
    }

    private mutating func reportSync(of name: String, _ error: ClientError) {
        let remedy =
            error.isDenial
            ? "Allow AlterConfigs on it" : "Add a rejected config to config.properties.exclude"
        errors.append(
            error.report(
                "cannot sync the configs of topic \(name) in cluster \(settings.target)",
                error.isRetriable ? nil : "\(remedy), or \(Self.withoutConfigs)"))
    }

    // MARK: ACLs

    /// Copies the ACLs of source topics to their remote topics. Only MirrorMaker writes to those,
    /// so ALLOW WRITE is skipped and ALLOW ALL becomes ALLOW READ.
    mutating func syncACLs(of topics: Set<String>) async {
        guard !topics.isEmpty else { return }
        let rules = await sourceACLs().compactMap { rule -> AccessRule? in
            guard let name = rule.name, topics.contains(name) else { return nil }
            guard rule.permission != .allow || rule.operation != .write else { return nil }
            var rule = rule
            rule.name = remote(name)
            if rule.permission == .allow, rule.operation == .all { rule.operation = .read }
            return rule
        }
        guard !rules.isEmpty else { return }
        let replies: [Result<Void, ClientError>]
        do throws(ClientError) { replies = try await target.createACLs(rules) } catch {
            replies = rules.map { _ in .failure(error) }
        }
        let failures = zip(rules, replies).compactMap { rule, reply -> (String, ClientError)? in
            if case .failure(let error) = reply { (rule.name ?? "", error) } else { nil }
        }
        // One cause usually fails all ACLs, and must not displace the other errors.
        guard let (name, error) = failures.min(by: { $0.0 < $1.0 }) else { return }
        let others = Set(failures.map(\.0)).count - 1
        let remedy = error.isDenial ? "Allow Alter on the cluster" : "Configure its authorizer"
        errors.append(
            error.report(
                "cannot create the ACLs of topic \(name)"
                    + (others > 0 ? " and \(others) more" : "") + " in cluster \(settings.target)",
                error.isRetriable ? nil : "\(remedy), or \(Self.withoutACLs)"))
    }

    private mutating func sourceACLs() async -> [AccessRule] {
        do throws(ClientError) {
            return try await source.describeACLs(AccessRule(.topic, pattern: .literal))
        } catch {
            // A cluster without an authorizer has no ACLs to copy.
            guard error.kafkaError != .securityDisabled else { return [] }
            errors.append(
                error.report(
                    "cannot read the ACLs of cluster \(settings.source)",
                    error.isDenial ? "Allow Describe on the cluster, or \(Self.withoutACLs)" : nil))
            return []
        }
    }
}
