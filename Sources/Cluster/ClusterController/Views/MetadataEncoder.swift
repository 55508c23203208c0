import KafkaProtocol
import KafkaWire

/// Encodes the two large parts of Metadata responses, the brokers and the partitions of a topic,
/// for one image, listener and version. It allocates nothing for each partition.
public struct MetadataEncoder: Sendable {
    let version: Int16
    /// The encoded array of brokers.
    let brokers: Result<[UInt8], WireError>
    /// All registered brokers, in ascending order of id.
    private let statuses: [BrokerStatus]

    /// The encoded size of a partition with three replicas in the largest version, in bytes.
    private static let typicalPartitionBytes = 50

    /// - Parameter lingering: Brokers to list even though they are fenced.
    public init(_ cluster: ClusterView, version: Int16, lingering: Set<Int32> = []) {
        var statuses: [BrokerStatus] = []
        var listed: [MetadataResponse.MetadataResponseBroker] = []
        statuses.reserveCapacity(cluster.image.brokers.count)
        listed.reserveCapacity(cluster.image.brokers.count)
        for broker in cluster.image.brokers.values {
            statuses.append(BrokerStatus(broker, listener: cluster.listener))
            guard !broker.isFenced || lingering.contains(broker.id),
                let endpoint = broker.endpoint(of: cluster.listener)
            else { continue }
            listed.append(
                .init(
                    nodeID: broker.id, host: endpoint.host, port: Int32(endpoint.port),
                    rack: broker.rack))
        }
        self.version = version
        self.statuses = statuses
        brokers = Self.encode(listed, version: version)
    }

    private static func encode(
        _ brokers: [MetadataResponse.MetadataResponseBroker], version: Int16
    ) -> Result<[UInt8], WireError> {
        var writer = WireWriter()
        do throws(WireError) {
            try writer.write(brokers, compact: version >= 9, version: version)
        } catch {
            return .failure(error)
        }
        return .success(writer.toArray())
    }

    private var isFlexible: Bool { version >= 9 }

    /// Returns the encoded array of a topic's partitions.
    public func partitions(of topic: TopicImage) -> EncodedPartitions {
        var writer = WireWriter(capacity: 8 + topic.partitions.count * Self.typicalPartitionBytes)
        var errorCodes: [Int16] = []
        writer.writeArrayCount(topic.partitions.count, compact: isFlexible)
        for partition in topic.partitions {
            let (leader, error) = leaderAndError(of: partition)
            if error != .none { errorCodes.append(error.rawValue) }
            writer.write(error.rawValue)
            writer.write(partition.id)
            writer.write(leader)
            if version >= 7 { writer.write(partition.leaderEpoch) }
            writeReplicas(partition.lists, to: &writer)
            if isFlexible { writer.writeUnsignedVarint(0) }
        }
        return EncodedPartitions(bytes: writer.toArray(), errorCodes: errorCodes)
    }

    private func leaderAndError(of partition: PartitionImage) -> (Int32, KafkaError) {
        guard let leader = index(of: partition.leader) else {
            return (PartitionImage.noLeader, .leaderNotAvailable)
        }
        guard statuses[leader].hasListener else {
            return (PartitionImage.noLeader, version >= 6 ? .listenerNotFound : .leaderNotAvailable)
        }
        guard version == 0 else { return (partition.leader, .none) }
        let lists = partition.lists
        let isComplete = lists.replicas.allSatisfy(isAvailable) && lists.isr.allSatisfy(isAvailable)
        return (partition.leader, isComplete ? .none : .replicaNotAvailable)
    }

    /// Writes the replicas, the ISR and the offline replicas. Version 0 omits unavailable brokers,
    /// and reports that with REPLICA_NOT_AVAILABLE.
    private func writeReplicas(_ lists: ReplicaLists, to writer: inout WireWriter) {
        let replicas = lists.replicas
        let isr = lists.isr
        write(replicas, to: &writer) { version > 0 || isAvailable(replicas[$0]) }
        write(isr, to: &writer) { version > 0 || isAvailable(isr[$0]) }
        guard version >= 5 else { return }
        write(replicas, to: &writer) { position in
            guard let broker = index(of: replicas[position]) else { return true }
            return !statuses[broker].servesReplica(in: lists.directory(at: position))
        }
    }

    /// Writes an array of the members at the positions that satisfy `isIncluded`.
    @inline(__always)
    private func write(
        _ list: BrokerList, to writer: inout WireWriter, where isIncluded: (Int) -> Bool
    ) {
        let count = list.indices.count(where: isIncluded)
        writer.writeArrayCount(count, compact: isFlexible)
        guard count > 0 else { return }
        for position in list.indices where isIncluded(position) { writer.write(list[position]) }
    }

    private func isAvailable(_ broker: Int32) -> Bool {
        index(of: broker).map { statuses[$0].isAvailable } ?? false
    }

    /// Returns the index of a broker in `statuses`, or `nil` if it is not registered.
    private func index(of broker: Int32) -> Int? {
        guard !statuses.isEmpty else { return nil }
        // Broker ids are usually consecutive.
        let guess = Int(broker) - Int(statuses[0].id)
        if statuses.indices.contains(guess), statuses[guess].id == broker { return guess }
        let index = statuses.partitionPoint { $0.id < broker }
        return index < statuses.count && statuses[index].id == broker ? index : nil
    }
}

/// The encoded array of a topic's partitions in a Metadata response.
public struct EncodedPartitions: Equatable, Sendable {
    let bytes: [UInt8]
    /// The error codes of the partitions that have an error.
    let errorCodes: [Int16]

    /// The size of the encoding in bytes.
    public var byteCount: Int { bytes.count }
}
