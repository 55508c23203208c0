import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire
import NodeStatus
import RemoteLog

/// A request from the coordinator of a recovery point to a broker. It travels as the configuration
/// keys of a DescribeConfigs request.
struct PointStep: Equatable, Sendable {
    /// The steps of a round, in order.
    enum Kind: String, Sendable {
        /// Find the partitions that the broker leads. The argument is `PointScope.digest`.
        case prepare
        /// The same, including the topics that have a copy lag.
        case prepareAll
        /// Delay new commits, and respond once the decided ones have all their markers.
        case hold
        /// Note the log ends. The argument is the `PointScope.Stage`.
        case capture
        /// Resume commits, and check that none was decided and no leader has changed.
        case release
        /// Upload through the ends, and report the progress. It is repeated until they are stored.
        case upload
        /// Check that the broker still holds its pins, which are now in the store.
        case verify
        /// Forget the round, whether or not it has succeeded.
        case end
        /// Not a step of a round: a broker requests an early point from the coordinator.
        case hasten
    }

    /// The first configuration key.
    static let configKey = "martlet.remote.recovery.step"
    /// The timeout of a step, in ms.
    static let timeoutMs: Int64 = 10_000

    let kind: Kind
    let coordinator: Int32
    /// A random id.
    let round: Int64
    var argument: Int64 = 0

    var keys: [String] {
        [Self.configKey, kind.rawValue, "\(coordinator)", "\(round)", "\(argument)"]
    }
}

extension PointStep {
    /// Parses `keys`.
    init?(_ keys: [String]) {
        guard keys.count == 5, let kind = Kind(rawValue: keys[1]), let broker = Int32(keys[2]),
            let round = Int64(keys[3]), let argument = Int64(keys[4])
        else { return nil }
        self.init(kind: kind, coordinator: broker, round: round, argument: argument)
    }
}

/// A broker's response to a step. Only that to `upload` has content.
struct PointProgress: Equatable, Sendable {
    /// An entry of a DescribeConfigs response.
    typealias Entry = DescribeConfigsResponse.DescribeConfigsResourceResult

    var pendingPartitions: Int64 = 0
    var pendingBytes: Int64 = 0
    /// Names a pending partition, and the reason for its delay if that is known.
    var waitingFor: String?
    /// The partitions that were stored since the last response.
    var ends: [BucketLayout: RecoveryPoint.Partition] = [:]

    var entries: [Entry] {
        let stored = ends.map {
            Entry(name: "\($0.key.topicID)/\($0.key.partition)", value: $0.value.json.description)
        }
        return [
            Entry(name: "pendingPartitions", value: "\(pendingPartitions)"),
            Entry(name: "pendingBytes", value: "\(pendingBytes)"),
            Entry(name: "waitingFor", value: waitingFor),
        ] + stored.sorted { $0.name < $1.name }
    }
}

extension PointProgress {
    /// Parses a peer's response, whose error is thrown.
    init(_ outcome: PeerOutcome) throws(StoreError) {
        let result = try outcome.decoded(DescribeConfigsResponse.self)
            .mapError { StoreError(.unavailable, $0.description) }.get().results.first
        let malformed = StoreError(.corrupt, "its response is malformed")
        guard let result else { throw malformed }
        guard result.errorCode == 0 else {
            throw StoreError(.unavailable, result.errorMessage ?? "error \(result.errorCode)")
        }
        let counts = result.configs.prefix(2).compactMap { $0.value.flatMap { Int64($0) } }
        guard counts.count == 2, result.configs.count >= 3 else { throw malformed }
        self.init(pendingPartitions: counts[0], pendingBytes: counts[1])
        waitingFor = result.configs[2].value
        for entry in result.configs.dropFirst(3) {
            let json: JSONValue
            do { json = try JSONValue(parsing: entry.value ?? "") } catch { throw malformed }
            let name = entry.name.split(separator: "/")
            guard name.count == 2, let id = KafkaUUID(String(name[0])), let index = Int32(name[1]),
                let end = RecoveryPoint.Partition(json)
            else { throw malformed }
            ends[BucketLayout(topicID: id, partition: index)] = end
        }
    }
}

/// Serves the DescribeConfigs requests that concern recovery points.
struct RecoveryPointHandler {
    private typealias Entries = Result<[PointProgress.Entry], StoreError>

    unowned let loop: any RequestServices

    /// Responds to a step or a backup request. Returns `false` for any other request.
    func handle(_ request: DescribeConfigsRequest, _ context: RequestContext) -> Bool {
        guard loop.view.tieringMetrics != nil, request.resources.count == 1,
            let resource = request.resources.first, let keys = resource.configurationKeys,
            resource.resourceType == ConfigResourceType.broker.rawValue,
            keys.first == PointStep.configKey || keys.first == RecoveryPointStatus.backupKey
        else { return false }
        func response(
            _ error: KafkaError, _ message: String? = nil, _ entries: [PointProgress.Entry] = []
        ) -> DescribeConfigsResponse {
            DescribeConfigsResponse(results: [
                .init(
                    errorCode: error.rawValue, errorMessage: message,
                    resourceType: resource.resourceType, resourceName: resource.resourceName,
                    configs: entries)
            ])
        }
        let isAllowed = allows(keys.first == PointStep.configKey ? .clusterAction : .alter, context)
        guard isAllowed, let work = Self.work(for: keys) else {
            let error: KafkaError = isAllowed ? .invalidRequest : .clusterAuthorizationFailed
            loop.respond(response(error, error.message), to: context)
            return true
        }
        let ticket = loop.suspend(context)
        loop.onTiering(until: context.now.deadline(afterMs: PointStep.timeoutMs), work) {
            result, now in
            let message =
                switch result {
                case .success(let entries)?: response(.none, nil, entries)
                case .failure(let error)?: response(.operationNotAttempted, error.description)
                case nil: response(.requestTimedOut, KafkaError.requestTimedOut.message)
                }
            loop.completed(ticket, message: message, now: now)
        }
        return true
    }

    /// Returns the status, if this broker takes the points.
    func status(_ context: RequestContext) -> [PointProgress.Entry] {
        var status = loop.view.tieringMetrics?.snapshot.recoveryPoint?.at(context.now.monotonicMs)
        // A problem can name any topic, as DescribeLogDirs does.
        if status?.problem != nil, !allows(.describe, context, auditsDenial: false) {
            status?.problem = "the reason is in the broker's log"
        }
        return Self.entries(status)
    }

    private func allows(
        _ operation: ACLOperation, _ context: RequestContext, auditsDenial: Bool = true
    ) -> Bool {
        let (kind, name) = ConfigResource.allBrokers.ruled
        return loop.allows(operation, kind, name, context, auditsDenial: auditsDenial)
    }

    private static func work(for keys: [String]) -> NodeTiering.Call<Entries>? {
        if keys.first == PointStep.configKey {
            guard let step = PointStep(keys) else { return nil }
            return { tiering, done in
                tiering.points.perform(step) { done($0.map(\.entries)) }
            }
        }
        guard keys.count == 2, keys[1].utf8.count <= RecoveryPoints.maxRequestIDBytes else {
            return nil
        }
        return { tiering, done in
            let status = tiering.points.request(keys[1])
            let waiting = tiering.points.waitingFor.map {
                [PointProgress.Entry(name: "waitingFor", value: $0, readOnly: true)]
            }
            done(status.map { entries($0) + (waiting ?? []) })
        }
    }

    private static func entries(_ status: RecoveryPointStatus?) -> [PointProgress.Entry] {
        status.map { [.init(name: RecoveryPointStatus.configKey, value: $0.json, readOnly: true)] }
            ?? []
    }
}
