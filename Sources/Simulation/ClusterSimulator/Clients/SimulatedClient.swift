import KafkaProtocol
import KafkaRecords
import KafkaWire

/// A minimal Kafka client. It connects to nodes on demand, discovers partition leaders and
/// coordinators, encodes requests, and reports each response or its absence.
final class SimulatedClient {
    /// The target of a request.
    enum Destination: Hashable {
        case anyone
        case node(Int32)
        case leader(PartitionKey)
        case group(String)
        case transaction(String)
    }

    /// A decoded response, and the bytes that its record fields refer to.
    struct Answer<Message> {
        var message: Message
        var body: [UInt8]
        /// The node that responded.
        var node: Int32
    }

    let world: SimulatedWorld
    let name: String
    private var sessions: [Int32: ClientSession] = [:]
    private var routes: [Destination: Int32] = [:]
    /// The newest known leader epoch of each partition. Metadata with an older epoch is ignored
    /// (KIP-320).
    private var leaderEpochs: [PartitionKey: Int32] = [:]
    /// The requests that wait for a leader or coordinator lookup, by destination, in order.
    private var lookups: [Destination: [(Int32?) -> Void]] = [:]
    private var nextCorrelation: Int32 = 1
    /// The number of in-flight requests across all connections.
    private(set) var inFlight = 0

    /// The time after which a request without a response closes its connection, in ns.
    private var requestTimeout: Int64 {
        let isBrief =
            world.store != nil || [.healing, .links, .balance].contains(world.options.shape)
            || world.options.hasDamage
        return (isBrief ? 2 : world.options.shares != nil ? 3 : 10) * 1_000_000_000
    }

    init(_ world: SimulatedWorld, _ name: String) {
        self.world = world
        self.name = name
        world.add(self)
    }

    /// Drops all pending requests and lookups at the end of the simulation.
    func end() {
        for session in sessions.values { session.dropCallbacks() }
        sessions = [:]
        lookups = [:]
    }

    /// Closes all connections, which fails their requests.
    func disconnect() {
        for (_, session) in sessions.sorted(by: { $0.key < $1.key }) { session.close() }
    }

    /// Sends a request. `done` receives `nil` if no response will arrive; the request may still
    /// have taken effect.
    func call<Request: KafkaRequest>(
        _ request: Request, version: Int16, to destination: Destination = .anyone,
        _ done: @escaping (Answer<Request.Response>?) -> Void
    ) {
        inFlight += 1
        route(destination) { [self] node in
            guard let node else {
                world.scheduler.after(world.latency()) { [self] in
                    inFlight -= 1
                    done(nil)
                }
                return
            }
            send(request, version, to: node) { [self] response in
                if response == nil { forgetRoutes() }
                inFlight -= 1
                done(response)
            }
        }
    }

    /// Discards the cached leaders and coordinators after they proved stale.
    func forgetRoutes() { routes = [:] }

    // MARK: Routes

    private func route(_ destination: Destination, _ then: @escaping (Int32?) -> Void) {
        if case .anyone = destination { return then(world.pick(world.presentBrokers)) }
        if case .node(let id) = destination { return then(id) }
        // Use the cached leader or coordinator only if no lookup is pending, so that this request
        // does not overtake those that wait for it.
        if lookups[destination] == nil, let node = routes[destination] { return then(node) }
        let isFirst = lookups[destination] == nil
        lookups[destination, default: []].append(then)
        if isFirst { look(destination) }
    }

    private func look(_ destination: Destination) {
        switch destination {
        case .anyone, .node: break
        case .leader(let key): refreshLeaders(of: key.topic, destination)
        case .group(let id): findCoordinator(0, id, destination)
        case .transaction(let id): findCoordinator(1, id, destination)
        }
    }

    private func found(_ destination: Destination) {
        let node = routes[destination]
        for then in lookups.removeValue(forKey: destination) ?? [] { then(node) }
    }

    /// Returns the newest known leader epoch, or -1 if there is none. Brokers use it to detect that
    /// they or the client are behind (KIP-320).
    func leaderEpoch(of key: PartitionKey) -> Int32 { leaderEpochs[key] ?? -1 }

    /// Records the current leader epoch as reported by a former leader (KIP-951). Another former
    /// leader may not know it yet.
    func heard(of leaderEpoch: Int32, of key: PartitionKey) {
        leaderEpochs[key] = max(leaderEpoch, leaderEpochs[key] ?? 0)
    }

    private func refreshLeaders(of topic: String, _ destination: Destination) {
        let request = MetadataRequest(topics: [.init(name: topic)], allowAutoTopicCreation: false)
        sendRequest(request, version: 11) { [self] message in
            for partition in message?.topics.first?.partitions ?? [] where partition.leaderID >= 0 {
                let key = PartitionKey(topic: topic, partition: partition.partitionIndex)
                guard partition.leaderEpoch >= leaderEpochs[key] ?? 0 else { continue }
                leaderEpochs[key] = partition.leaderEpoch
                routes[.leader(key)] = partition.leaderID
            }
            found(destination)
        }
    }

    private func findCoordinator(_ type: Int8, _ id: String, _ destination: Destination) {
        let request = FindCoordinatorRequest(keyType: type, coordinatorKeys: [id])
        sendRequest(request, version: 4) { [self] message in
            if let coordinator = message?.coordinators.first, coordinator.errorCode == 0 {
                routes[destination] = coordinator.nodeID
            }
            found(destination)
        }
    }

    private func sendRequest<Request: KafkaRequest>(
        _ request: Request, version: Int16, _ done: @escaping (Request.Response?) -> Void
    ) {
        guard let node = world.pick(world.presentBrokers) else { return done(nil) }
        send(request, version, to: node) { done($0?.message) }
    }

    // MARK: Requests

    private func send<Request: KafkaRequest>(
        _ request: Request, _ version: Int16, to node: Int32,
        _ done: @escaping (Answer<Request.Response>?) -> Void
    ) {
        let correlation = nextCorrelation
        nextCorrelation += 1
        let session = connected(to: node)
        session.send(encode(request, version, correlation), correlation) { [self] frame in
            done(frame.flatMap { decode($0, Request.Response.self, version, node) })
        }
        world.scheduler.after(requestTimeout) { [self] in
            guard session.isWaiting(for: correlation) else { return }
            world.trace.record(world.scheduler.now, "\(name) timed out waiting for node \(node)")
            session.close()
        }
    }

    private func connected(to node: Int32) -> ClientSession {
        if let session = sessions[node], session.isOpen { return session }
        let fresh = ClientSession(world, name, node)
        sessions[node] = fresh
        return fresh
    }

    private func encode<Request: KafkaRequest>(
        _ request: Request, _ version: Int16, _ correlation: Int32
    ) -> [UInt8] {
        let header = RequestHeader(
            requestAPIKey: Request.apiKey.rawValue, requestAPIVersion: version,
            correlationID: correlation, clientID: name)
        do throws(WireError) {
            return try header.encoded(version: Request.apiKey.requestHeaderVersion(for: version))
                + request.encoded(version: version)
        } catch {
            preconditionFailure("a workload built a request that cannot be encoded: \(error)")
        }
    }

    private func decode<Response: KafkaResponse>(
        _ frame: [UInt8], _: Response.Type, _ version: Int16, _ node: Int32
    ) -> Answer<Response>? {
        let size = Response.apiKey.responseHeaderVersion(for: version) == 0 ? 4 : 5
        let body = Array(frame.dropFirst(size))
        do throws(WireError) {
            return Answer(
                message: try Response(decoding: body, version: version), body: body, node: node)
        } catch {
            world.violation("\(name): malformed \(Response.apiKey.name) response: \(error)")
            return nil
        }
    }

    /// Decodes a records field of a response. Unreadable records are a violation.
    func records<Message>(_ field: RecordsField, of answer: Answer<Message>) -> [Record] {
        guard case .inFrame(let range) = field else { return [] }
        do throws(BatchError) {
            let bytes = Array(answer.body[range])
            // Safe because `UInt8` has no padding.
            let span = unsafe bytes.span.bytes
            var records: [Record] = []
            var batches = BatchIterator(span)
            while let batch = try batches.next() {
                let bytes = span.extracting(batch.range)
                try RecordBatchHeader.verifyCRC(bytes, header: batch.header)
                if batch.header.isControl { continue }
                records += try BatchReader.records(bytes, limit: 16 << 20)
            }
            return records
        } catch {
            world.violation("\(name): cannot decode the fetched records: \(error)")
            return []
        }
    }
}
