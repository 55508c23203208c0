import ClientCore
import Logging
import MartletClient
import StreamsCore

/// Prepares an application for its cluster before a worker joins the group: waits for a broker,
/// resolves topic patterns, and finds the changelogs of a Kafka Streams application.
struct Startup: Sendable {
    /// The topology as the program declared it.
    let declared: Topology
    let settings: StreamsSettings
    let control: ApplicationControl
    let log: Logger

    /// Returns the topology to run, or `nil` if the application stopped first. Until then, it logs
    /// what it is waiting for.
    ///
    /// - Throws: `TopologyError`; `ClientError` for a non-retriable error.
    func prepare() async throws -> Topology? {
        var timeout = WorkerWatch.reportDelay
        var nextReport = ContinuousClock.now
        while !control.isStopping {
            let problem: String
            do {
                return try await withAdmin(timeout: timeout) { try await prepare($0) }
            } catch let error as ClientError where error.isRetriable || control.isStopping {
                problem =
                    "cannot reach the cluster (\(error)); \(settings.network.connectionAdvice)"
                // The cluster may only be slow.
                timeout = min(timeout * 2, max(timeout, settings.network.requestTimeout))
            } catch let error as NoMatchingTopic {
                problem = "\(error); waiting for one to be created"
            }
            guard !control.isStopping else { break }
            if nextReport <= .now {
                log.warning("\(problem)")
                nextReport = .now + WorkerWatch.repeatInterval
            }
            await control.sleep(for: .seconds(1))
        }
        return nil
    }

    /// Returns the topology for the cluster's current topics.
    ///
    /// - Parameter keepsGroupTopics: whether patterns match only the topics that the group already
    ///   reads.
    func resolveAgain(keepsGroupTopics: Bool = false) async throws -> Topology {
        try await withAdmin(timeout: settings.network.requestTimeout) { admin in
            let topics = try await admin.listTopics().map(\.name)
            guard keepsGroupTopics else { return try resolve(topics, subscribing: topics) }
            let read = try await describeGroup(admin)?.subtopologies.flatMap(\.sourceTopics)
            return try resolve(topics, subscribing: read ?? topics)
        }
    }

    /// Returns whether the application's streams group exists and has no members.
    func isGroupEmpty() async throws -> Bool {
        try await withAdmin(timeout: settings.network.requestTimeout) {
            try await describeGroup($0)?.members.isEmpty ?? false
        }
    }

    private func describeGroup(_ admin: Admin) async throws -> StreamsGroupDescription? {
        try await admin.describeStreamsGroups([declared.name])[declared.name]?.get()
    }

    /// Calls `body` with an admin client that is closed as soon as the application stops.
    private func withAdmin<Result: Sendable>(
        timeout: Duration, _ body: (Admin) async throws -> Result
    ) async throws -> Result {
        var administering = AdminSettings(network: settings.network)
        administering.apiTimeout = timeout
        administering.network.requestTimeout = min(timeout, settings.network.requestTimeout)
        let admin = try Admin(administering, logger: log)
        let closing = Task { [control] in
            await control.sleep(for: .seconds(86_400))
            await admin.close()
        }
        defer { closing.cancel() }
        return try await body(admin)
    }

    private func prepare(_ admin: Admin) async throws -> Topology {
        let topics = try await admin.listTopics().map(\.name)
        let topology = try resolve(topics, subscribing: topics)
        try await checkTakeOver(of: topology, topics, admin)
        let internalTopics = topology.parts.flatMap(\.repartitionSinks)
        for topic in topology.sinks.subtracting(topics + internalTopics).sorted() {
            log.warning(
                """
                the output topic \(topic) does not exist; create it, unless the brokers create \
                topics automatically
                """)
        }
        await setStandbys(admin)
        return topology
    }

    private func resolve(_ topics: [String], subscribing sources: [String]) throws -> Topology {
        let topology = try declared.takingOver(from: topics, stores: settings.javaStores)
        if let pattern = topology.unmatchedPattern(among: sources) {
            throw NoMatchingTopic(description: "no topic matches the pattern \(pattern)")
        }
        return try topology.subscribed(to: sources)
    }

    /// Checks that each store finds its changelog, if Kafka Streams used the group last. It would
    /// otherwise continue from the group's offsets with empty state.
    private func checkTakeOver(of topology: Topology, _ topics: [String], _ admin: Admin)
        async throws
    {
        let missing = topology.storesWithoutChangelog(among: topics).filter {
            !settings.newStores.contains($0)
        }
        let unused = topology.unusedInternalTopics(among: topics)
        guard !missing.isEmpty || !unused.isEmpty else { return }
        switch await admin.describeGroups([topology.name])[topology.name] {
        case .success(let group)? where group.protocolType == "stream": break
        case .failure(let error)? where error.kafkaError != .groupIDNotFound: throw error
        default: return try await checkStreamsGroup(of: topology, missing, unused, admin)
        }
        guard missing.isEmpty else { throw topology.takeOverError(missing, unused: unused) }
        log.warning("this topology does not read these internal topics of Kafka Streams: \(unused)")
    }

    /// Checks the stores without a changelog against the topology that a streams group ran last.
    ///
    /// The group does not show which library ran it, and a program may replace a store on purpose.
    /// Only a store name that Kafka Streams generated identifies a take-over.
    private func checkStreamsGroup(
        of topology: Topology, _ missing: [String], _ unused: [String], _ admin: Admin
    ) async throws {
        guard !missing.isEmpty, !unused.isEmpty else { return }
        let previous: [String]
        do {
            let group = try await describeGroup(admin)
            previous = group?.subtopologies.flatMap(\.changelogTopics) ?? []
        } catch let error as ClientError where error.kafkaError == .groupIDNotFound { return }
        let dropped = unused.filter { previous.contains($0) }
        guard !dropped.isEmpty else { return }
        let hasJavaName = dropped.contains { topic in
            let store = topic.dropFirst(topology.name.count)
            return store.hasPrefix("-KSTREAM-") || store.firstRange(of: "-STATE-STORE-0") != nil
        }
        if hasJavaName { throw topology.takeOverError(missing, unused: dropped) }
        log.warning(
            """
            the stores \(missing) start empty, and the group's changelogs \(dropped) are no longer \
            used; to continue with a store of Kafka Streams, name it in javaStores
            """)
    }

    /// Sets the group's standby count, since the coordinator's default is zero.
    private func setStandbys(_ admin: Admin) async {
        guard let standbys = settings.standbys,
            declared.parts.contains(where: { !$0.changelogs.isEmpty })
        else { return }
        let group = ConfigResource.group(declared.name)
        let key = "streams.num.standby.replicas"
        do throws(ClientError) {
            let known = try await admin.describeConfigs([group], names: [key])[group]?.get()
            // Never override a value set by the operator.
            guard let entry = known?.first, entry.source != .group, entry.value != "\(standbys)"
            else { return }
            _ = try await admin.alterConfigs([group: [key: .set("\(standbys)")]])[group]?.get()
        } catch {
            log.notice(
                "cannot enable standby replicas through the group config \(key): \(error)")
        }
    }
}

/// A pattern matches none of the cluster's topics.
private struct NoMatchingTopic: Error, CustomStringConvertible {
    let description: String
}
