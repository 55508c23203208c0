import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire
import NodeStatus
import RemoteLog

/// A request from the coordinator of a recovery point to a broker. It travels as the configuration
/// keys of a DescribeConfigs request.
package struct PointStep: Equatable, Sendable {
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

    /// The timeout of a step, in ms.
    package static let timeoutMs: Int64 = 10_000

    let kind: Kind
    let coordinator: Int32
    /// A random id.
    let round: Int64
    var argument: Int64 = 0

    var keys: [String] {
        StatusKey.pointStep.keys([kind.rawValue, "\(coordinator)", "\(round)", "\(argument)"])
    }
}

extension PointStep {
    /// Parses `keys`.
    package init?(_ keys: [String]) {
        guard keys.count == 5, let kind = Kind(rawValue: keys[1]), let broker = Int32(keys[2]),
            let round = Int64(keys[3]), let argument = Int64(keys[4])
        else { return nil }
        self.init(kind: kind, coordinator: broker, round: round, argument: argument)
    }
}

/// A broker's response to a step. Only that to `upload` has content.
package struct PointProgress: Equatable, Sendable {
    /// An entry of a DescribeConfigs response.
    package typealias Entry = DescribeConfigsResponse.DescribeConfigsResourceResult

    var pendingPartitions: Int64 = 0
    var pendingBytes: Int64 = 0
    /// Names a pending partition, and the reason for its delay if that is known.
    var waitingFor: String?
    /// The partitions that were stored since the last response.
    var ends: [BucketLayout: RecoveryPoint.Partition] = [:]

    package var entries: [Entry] {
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
