import KafkaProtocol
import KafkaSecurity
import KafkaWire

@testable import ClientCore

/// Brokers with scripted responses. Each API has one handler and is served only while it has one.
final class ScriptedCluster {
    struct Call: Equatable {
        var key: APIKey
        var version: Int16
        /// The broker that received the request. Broker `n` listens on `bn:9092`.
        var node: Int32
    }

    var brokers: [Int32] = [0, 1]
    var topics: [MetadataResponse.MetadataResponseTopic] = []
    /// The maximum version served for each API.
    var limits: [APIKey: Int16] = [:]
    /// Whether ApiVersions is rejected in any version but 0, as by brokers before 2.4.
    var isOld = false
    /// The errors for the next requests of each API, in order. Later requests succeed.
    var securityFailures: [APIKey: [KafkaError]] = [:]
    private(set) var calls: [Call] = []
    private typealias Answer = (inout WireReader, Call) throws -> (any KafkaResponse)?
    private var answers: [APIKey: Answer] = [:]

    init() {
        on(ApiVersionsRequest.self) { [unowned self] _, call in
            guard !isOld || call.version == 0 else {
                return ApiVersionsResponse(errorCode: KafkaError.unsupportedVersion.code)
            }
            return versions
        }
        on(MetadataRequest.self) { [unowned self] _, _ in metadata }
        on(FindCoordinatorRequest.self) { [unowned self] request, _ in find(request) }
    }

    static let bootstrap = [0, 1].map { BrokerAddress(host: "b\($0)", port: 9092) }

    // MARK: Scripted responses

    /// Sets the handler for an API. If `answer` returns `nil`, no response is sent.
    func on<R: KafkaRequest>(_: R.Type, _ answer: @escaping (R, Call) throws -> R.Response?) {
        answers[R.apiKey] = { reader, call in
            try answer(R(from: &reader, version: call.version), call)
        }
    }
    /// Stops serving an API.
    func off(_ key: APIKey) { answers[key] = nil }

    func add(
        _ topic: String, leaders: [Int32], epoch: Int32 = 0,
        id: KafkaUUID = KafkaUUID(high: 1, low: 1)
    ) {
        topics.removeAll { $0.name == topic }
        topics.append(
            .init(
                name: topic, topicID: id,
                partitions: leaders.enumerated().map {
                    .init(partitionIndex: Int32($0), leaderID: $1, leaderEpoch: epoch)
                }))
    }

    /// Consumes and returns the next scripted error code for an API, or 0 if there is none.
    func refusal(_ key: APIKey) -> Int16 {
        securityFailures[key, default: []].isEmpty
            ? 0 : securityFailures[key, default: []].removeFirst().code
    }
    /// Whether all scripted errors have been returned.
    var hasRefused: Bool { securityFailures.values.allSatisfy(\.isEmpty) }

    func count(_ key: APIKey) -> Int { calls.count { $0.key == key } }
    /// Returns the brokers that received requests for an API, in order.
    func nodes(_ key: APIKey) -> [Int32] { calls.filter { $0.key == key }.map(\.node) }

    private var versions: ApiVersionsResponse {
        ApiVersionsResponse(
            apiKeys: answers.keys.sorted { $0.rawValue < $1.rawValue }.map { key in
                .init(
                    apiKey: key.rawValue, minVersion: key.validVersions.lowerBound,
                    maxVersion: min(key.validVersions.upperBound, limits[key] ?? .max))
            })
    }

    var metadata: MetadataResponse {
        MetadataResponse(
            brokers: brokers.map { .init(nodeID: $0, host: "b\($0)", port: 9092) },
            controllerID: brokers.first ?? -1, topics: topics, errorCode: refusal(.metadata))
    }

    private func find(_ request: FindCoordinatorRequest) -> FindCoordinatorResponse {
        let code = refusal(.findCoordinator)
        let node = brokers.first ?? -1
        guard let key = request.coordinatorKeys.first else {
            return .init(errorCode: code, nodeID: node, host: "b\(node)", port: 9092)
        }
        return .init(coordinators: [
            .init(key: key, nodeID: node, host: "b\(node)", port: 9092, errorCode: code)
        ])
    }

    // MARK: Frames

    /// Returns the response of `node` to a length-prefixed frame, or `nil` if there is none.
    func answer(_ frame: [UInt8], at node: Int32) throws -> [UInt8]? {
        var reader = WireReader(frame.span.bytes)
        _ = try reader.readInt32()
        guard let key = APIKey(rawValue: try reader.readInt16()) else {
            throw WireError.badValue("api key")
        }
        let version = try reader.readInt16()
        reader = WireReader(frame.span.bytes)
        _ = try reader.readInt32()
        let header = try RequestHeader(
            from: &reader, version: key.requestHeaderVersion(for: version))
        let call = Call(key: key, version: version, node: node)
        calls.append(call)
        guard let message = try answers[key]?(&reader, call) else { return nil }
        // An old broker rejects ApiVersions with a version 0 response.
        let told = key == .apiVersions && isOld ? 0 : version
        var writer = WireWriter()
        try ResponseHeader(correlationID: header.correlationID).encode(
            to: &writer, version: key.responseHeaderVersion(for: told))
        try message.encode(to: &writer, version: told)
        return writer.toArray()
    }
}

/// Runs a client's core against a scripted cluster, with virtual time.
final class ScriptedDriver<Core: ClientMachine> {
    var core: Core
    let cluster: ScriptedCluster
    var now = ClientInstant(nanoseconds: 1)
    private(set) var outputs: [Core.Output] = []
    /// The application's reaction to each output.
    var react: (inout Core, Core.Output, ClientInstant) -> Void = { _, _, _ in }
    /// Brokers to which connections fail.
    var unreachable: Set<Int32> = []
    /// If set, connections fail with this security error.
    var distrust: SecurityFailure?
    /// Returns the credentials that the shell would supply for a session.
    var credentials: (SaslSettings) -> Result<SaslCredentials, ClientError> = { _ in
        .failure(.security(.noCredentials("none")))
    }
    private var nodes: [ConnectionID: Int32] = [:]
    private var requests: [(id: ConnectionID, frame: [UInt8])] = []
    var roundTrip = Duration.milliseconds(5)

    init(_ cluster: ScriptedCluster, _ core: Core) {
        self.cluster = cluster
        self.core = core
    }

    /// Runs all work that is due.
    private func step() {
        var isNewer = true
        while isNewer {
            core.advance(now: now)
            for output in core.takeOutputs() {
                outputs.append(output)
                react(&core, output, now)
            }
            isNewer = false
            for effect in core.takeEffects() { isNewer = perform(effect) || isNewer }
        }
    }

    /// Performs an effect. Returns whether it immediately passed an event to the core.
    private func perform(_ effect: ConnectionEffect) -> Bool {
        switch effect {
        case .connect(let id, let address):
            let node = Int32(address.host.dropFirst()) ?? -1
            guard !unreachable.contains(node) else {
                core.handle(.closed(id, reason: "refused"), now: now)
                return true
            }
            if let distrust {
                core.handle(.securityFailed(id, distrust), now: now)
                return true
            }
            nodes[id] = node
            core.handle(.connected(id), now: now)
            return true
        case .send(let id, let frame): requests.append((id, frame.bytes))
        case .fetchCredentials(let id, let sasl):
            core.handle(.credentials(id, credentials(sasl)), now: now)
            return true
        case .close(let id): nodes[id] = nil
        }
        return false
    }

    /// Drops all connections to a broker.
    func drop(_ node: Int32) {
        for id in nodes.keys.sorted() where nodes[id] == node {
            nodes[id] = nil
            core.handle(.closed(id, reason: "dropped"), now: now)
        }
    }

    /// Delivers the sent requests and their responses or, if there are none, advances time to the
    /// next deadline.
    private func round() throws {
        step()
        let sent = requests
        requests = []
        guard !sent.isEmpty else {
            let wake = core.nextWake ?? now + .milliseconds(100)
            now = max(now + .milliseconds(1), min(wake, now + .seconds(1)))
            return step()
        }
        now = now + roundTrip
        for (id, frame) in sent {
            guard let node = nodes[id], let answer = try cluster.answer(frame, at: node) else {
                continue
            }
            core.handle(.received(id, answer), now: now)
        }
        step()
    }

    /// Delivers messages and advances time until `isDone` returns true or `limit` elapses.
    func run(for limit: Duration = .seconds(20), until isDone: () throws -> Bool) throws {
        let end = now + limit
        while try !isDone(), now <= end { try round() }
    }
}
