import BlockingAdmin
import HealthConditions
import KafkaProtocol
import KafkaTLS
import KafkaText
import MartletClient
import MartletHTTPClient

/// The Connect workers that a diagnosis may query, as URLs of their REST APIs.
package enum ConnectWorkers: Sendable {
    /// These, and those that the members of the cluster's Connect groups advertise.
    case discovered(plus: [String])
    /// Only these, and the workers that they name. A service uses this, because any client that may
    /// join a group can advertise any address.
    case only([String])
    /// None, although there are some.
    case denied(reason: String)
}

/// Collects the state of connectors, tasks and JVMs from the workers' REST APIs.
struct ConnectQueries {
    /// The gauge of a task's recent exits.
    static let taskExits = Condition.named("task-restarts").metric ?? ""
    /// The gauge of the JVM's recent exits.
    static let jvmExits = Condition.named("jvm-restarts").metric ?? ""
    /// The metrics that are read from each worker.
    static let metrics: Set<String> = [taskExits, jvmExits, workerInfo, workerProblems]

    private static let workerProblems = Condition.named("worker-unhealthy").metric ?? ""
    private static let workerInfo = "martlet_connect_worker_info"
    private static let noWorkers = "it has no workers, so none of its connectors is running"
    /// The number of a group's members that are tried until one responds.
    private static let maxAttempts = 3
    /// The largest response in bytes.
    private static let maxResponseBytes = 32 << 20

    let session: TolerantSession
    let workers: ConnectWorkers
    let tls: ClientTLS?
    /// The delay in ms after which an unassigned task is looked at again.
    let interval: Int

    /// Returns the state, and records a gap for each worker or group that could not be queried.
    func state(_ snapshot: ClusterSnapshot) -> ClusterSnapshot.ConnectState {
        var state = ClusterSnapshot.ConnectState()
        switch workers {
        case .denied(let reason):
            session.recordGap(.connect, "", reason: reason, isExpected: true)
            return state
        case .discovered(let urls), .only(let urls):
            for url in urls {
                guard let failure = add(url, to: &state) else { continue }
                if failure.kind == .connection || failure.kind == .timeout {
                    state.unreachable.append((url, failure.description))
                }
                session.recordGap(.connect, url, reason: failure.description, isExpected: false)
            }
        }
        for group in snapshot.now.connectGroups {
            if let mirror = MirrorStatusQuery(group: group, snapshot.now) {
                add(mirror, of: group, to: &state)
            } else {
                add(group: group, to: &state)
            }
        }
        let host = snapshot.reachableBrokers.first {
            $0.settings["martlet.connect.enabled"] == "true"
        }
        if let host, state.metrics.isEmpty, !session.gaps.contains(where: { $0.source == .connect })
        {
            session.recordGap(
                .connect, "broker \(host.id)",
                reason: "its Connect worker has not joined a group; check the broker's log",
                isExpected: true)
        }
        return state
    }

    /// Adds a group's state, unless one of its members has been queried.
    private func add(group: String, to state: inout ClusterSnapshot.ConnectState) {
        let subject = "group \(group)"
        guard let urls = session.call(.connect, subject, { try await Self.members(of: group, $0) })
        else { return }
        guard !urls.isEmpty else {
            return session.recordGap(.connect, subject, reason: Self.noWorkers, isExpected: true)
        }
        guard urls.allSatisfy({ state.metrics[Self.id(of: $0)] == nil }) else { return }
        var reason = "none of its workers was specified"
        if case .discovered = workers {
            for url in urls.prefix(Self.maxAttempts) {
                guard let failure = add(url, to: &state) else { return }
                reason = "the request to \(url) failed: \(failure)"
            }
        }
        session.recordGap(
            .connect, subject, reason: reason + "; pass one with --connect", isExpected: true)
    }

    /// Adds the state of a MirrorMaker flow, unless a specified process has reported it.
    private func add(
        _ mirror: MirrorStatusQuery, of group: String, to state: inout ClusterSnapshot.ConnectState
    ) {
        let subject = "group \(group)"
        func query() -> [ConnectRun] {
            guard let found = session.call(.connect, subject, mirror.runs) else { return [] }
            if found == nil {
                session.recordGap(.connect, subject, reason: Self.noWorkers, isExpected: true)
            }
            return found ?? []
        }
        let listed = Set(state.runs.filter { !$0.url.isEmpty }.compactMap(\.worker))
        state.runs += confirmed(query).filter { $0.worker.map(listed.contains) != true }
    }

    /// Adds the connectors that a worker knows, and the metrics of the workers that run them.
    /// Returns the failure if the worker does not list its connectors.
    private func add(_ url: String, to state: inout ClusterSnapshot.ConnectState) -> HTTPFailure? {
        let url = url.hasSuffix("/") ? String(url.dropLast()) : url
        let runs: [ConnectRun]
        do throws(HTTPFailure) { runs = try confirmedRuns(at: url) } catch { return error }
        // Two specified workers may belong to one group, and list the same connectors.
        let listed = Set(state.runs.compactMap(\.worker))
        state.runs += runs.filter { $0.worker.map(listed.contains) != true }
        addMetrics(of: [url], to: &state)
        let scheme = url.hasPrefix("https:") ? "https" : "http"
        let others = Set(runs.filter { !$0.isUnassigned }.compactMap(\.worker))
            .filter { state.metrics[$0] == nil }
        addMetrics(of: others.sorted().map { "\(scheme)://\($0)" }.filter(Self.isPlain), to: &state)
        return nil
    }

    /// Returns a worker's connectors and tasks.
    private func confirmedRuns(at url: String) throws(HTTPFailure) -> [ConnectRun] {
        try confirmed { () throws(HTTPFailure) in
            let body = try get([url + "/connectors?expand=status"])[0].get().successfulBody()
            return try ConnectRun.all(in: (try? JSONValue(parsing: body)) ?? .null, at: url)
        }
    }

    /// Returns the connectors and tasks of a query. One is unassigned only if it stays so for
    /// `interval`, because each is for a moment when it starts or moves.
    private func confirmed<Failure>(
        _ query: () throws(Failure) -> [ConnectRun]
    ) throws(Failure) -> [ConnectRun] {
        let first = try query()
        guard first.contains(where: \.isUnassigned) else { return first }
        Clocks.pause(milliseconds: interval)
        return try query().filter { !$0.isUnassigned || first.contains($0) }
    }

    private func addMetrics(of urls: [String], to state: inout ClusterSnapshot.ConnectState) {
        for (url, result) in zip(urls, get(urls.map { $0 + "/metrics" })) {
            var samples: [MetricSample] = []
            do throws(HTTPFailure) {
                let reply = try result.get()
                // Apache Kafka's workers have no metrics here, and no JVM that they restart.
                let body = reply.status == 404 ? [] : try reply.successfulBody()
                samples = MetricSample.all(
                    in: String(decoding: body, as: UTF8.self), named: Self.metrics)
            } catch {
                session.recordGap(.connect, url, reason: error.description, isExpected: true)
            }
            let id = samples.first { $0.name == Self.workerInfo }?.labels["id"]
            let isKnown = state.metrics.updateValue(samples, forKey: id ?? Self.id(of: url)) != nil
            if !isKnown, samples.contains(where: { $0.name == Self.workerProblems && $0.value > 0 })
            {
                state.unhealthy.append((url, problems(at: url)))
            }
        }
    }

    /// Returns the message of an unhealthy worker's `GET /health`.
    private func problems(at url: String) -> String {
        let fallback = "it cannot use its group or an internal topic"
        guard case .success(let reply) = get([url + "/health"])[0], reply.status != 200,
            let message = (try? JSONValue(parsing: reply.body))?["message"]?.string
        else { return fallback }
        return String(message.prefix { !$0.isNewline }.prefix(ConnectRun.maxErrorLength))
    }

    /// Sends GET requests, and returns one result for each URL.
    private func get(_ urls: [String]) -> [Result<HTTPReply, HTTPFailure>] {
        let results = session.each(urls) { [tls] url, _ -> Result<HTTPReply, HTTPFailure> in
            do throws(HTTPFailure) {
                var call = try HTTPCall("GET", url: url)
                call.tls = tls
                call.timeout = .seconds(10)
                call.maxResponseBytes = Self.maxResponseBytes
                return .success(try await call.send())
            } catch { return .failure(error) }
        }
        let cancelled = HTTPFailure(.cancelled, "the request was cancelled")
        return results.count == urls.count ? results : urls.map { _ in .failure(cancelled) }
    }

    /// Returns the `host:port` of a URL, which is the ID of the worker that advertises it.
    private static func id(of url: String) -> String {
        String(url.split(separator: "/").dropFirst().first ?? "")
    }

    /// Returns the URLs that the members of a Connect group advertise.
    fileprivate static func members(of group: String, _ admin: Admin) async throws -> [String] {
        guard let found = try await admin.describeGroups(exactIDs: [group])[group]?.get(),
            !found.members.isEmpty
        else { return [] }
        let request = DescribeGroupsRequest(groups: [group])
        let response = try await admin.send(request, to: .broker(found.coordinator)).response
        let urls = (response.groups.first?.members ?? []).compactMap {
            advertisedURL(in: Array($0.memberMetadata))
        }
        guard !urls.isEmpty else {
            // Members have no metadata during a rebalance.
            throw ClientError.broker(.rebalanceInProgress, message: "the workers are rebalancing")
        }
        return urls.sorted()
    }

    /// Returns the URL in a worker's metadata, where it follows a version and its length. It is
    /// `nil` unless the URL is plain.
    static func advertisedURL(in metadata: [UInt8]) -> String? {
        guard metadata.count >= 4 else { return nil }
        let length = Int(metadata[2]) << 8 | Int(metadata[3])
        let url = String(decoding: metadata.dropFirst(4).prefix(length), as: UTF8.self)
        return isPlain(url) ? url : nil
    }

    /// Returns whether a URL has only a scheme, a host and a port, so that its author cannot choose
    /// the path of a request.
    private static func isPlain(_ url: String) -> Bool {
        url.split(separator: "/").count == 2 && !url.contains { "?#@".contains($0) }
            && HTTPEndpoint(url) != nil
    }
}

extension Admin {
    /// Returns the URL of one worker of each Connect group. Any client that may join a group can
    /// advertise any address, so no secret may be sent to these.
    package func connectWorkerURLs() async throws -> [String] {
        var urls: [String] = []
        for group in try await listGroups().filter({ $0.protocolType == "connect" }).map(\.id)
            .sorted()
        {
            urls += try await ConnectQueries.members(of: group, self).prefix(1)
        }
        return urls
    }
}
