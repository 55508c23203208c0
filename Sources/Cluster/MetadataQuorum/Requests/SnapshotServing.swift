import KafkaProtocol
import KafkaWire
import LogStorage

/// The leader's handling of FetchSnapshot, which returns a chunk of a snapshot file (KIP-630).
extension QuorumReplica {
    /// The maximum size of one chunk, in bytes.
    private static let maxChunkBytes = 8 << 20

    func fetchSnapshot(_ request: FetchSnapshotRequest, _ version: Int16) -> FetchSnapshotResponse {
        guard request.topics.count == 1, request.topics[0].partitions.count == 1,
            case let requested = request.topics[0].partitions[0]
        else { return FetchSnapshotResponse(errorCode: KafkaError.invalidRequest.rawValue) }
        var chunk = FetchSnapshotResponse.PartitionSnapshot()
        chunk.index = requested.partition
        chunk.unalignedRecords = .bytes([])
        if Self.isMetadata(request.topics[0].name, requested.partition) {
            chunk.currentLeader = .init(leaderID: leaderID, leaderEpoch: state.leaderEpoch)
            if let error = fill(&chunk, requested, request) { chunk.errorCode = error.rawValue }
        } else {
            chunk.errorCode = KafkaError.unknownTopicOrPartition.rawValue
        }
        var response = FetchSnapshotResponse(
            topics: [.init(name: request.topics[0].name, partitions: [chunk])])
        response.nodeEndpoints = leaderEndpoints(version >= 1) {
            .init(nodeID: $0, host: $1, port: $2)
        }
        return response
    }

    private func fill(
        _ chunk: inout FetchSnapshotResponse.PartitionSnapshot,
        _ requested: FetchSnapshotRequest.PartitionSnapshot,
        _ request: FetchSnapshotRequest
    ) -> KafkaError? {
        if let rejection = rejection(byLeaderOf: requested.currentLeaderEpoch) { return rejection }
        guard let role = role.leader else { return .notLeaderOrFollower }
        let id = SnapshotID(
            endOffset: Offset(requested.snapshotID.endOffset),
            epoch: LeaderEpoch(requested.snapshotID.epoch))
        guard log.snapshots.contains(id) else { return .snapshotNotFound }
        do throws(FileError) {
            let path = log.path(of: id)
            if requested.position == 0, damage.takeSnapshotCheck(now: now.monotonicMs),
                let reason = try MetadataLogFiles.damage(inSnapshot: path, log.fileSystem)
            {
                noteDamage(in: path, reason)
                return .snapshotNotFound
            }
            let file = try log.fileSystem.open(path, .read)
            let size = try file.size
            guard requested.position >= 0, requested.position < Int64(size) else {
                return .positionOutOfRange
            }
            let position = Int(requested.position)
            let desired = min(Int(max(1, request.maxBytes)), Self.maxChunkBytes)
            chunk.unalignedRecords = .bytes(
                try file.readBytes(at: position, count: min(desired, size - position)))
            chunk.size = Int64(size)
        } catch {
            emit(.report(.cannotReadSnapshot("\(error)")))
            return .kafkaStorageError
        }
        chunk.position = requested.position
        chunk.snapshotID = .init(endOffset: id.endOffset.rawValue, epoch: id.epoch.rawValue)
        if request.replicaID >= 0 {
            recordContact(
                MemberKey(BrokerID(request.replicaID), requested.replicaDirectoryID), role)
        }
        return nil
    }
}
