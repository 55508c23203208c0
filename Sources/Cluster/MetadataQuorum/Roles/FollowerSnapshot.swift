import KafkaProtocol
import KafkaWire
import LogStorage

/// Fetches a snapshot in chunks for a follower that is behind the start of the leader's log
/// (KIP-630).
extension QuorumReplica {
    func fetchSnapshotRequest(_ snapshot: PartialSnapshot) -> FetchSnapshotRequest {
        let partition = FetchSnapshotRequest.PartitionSnapshot(
            partition: Self.topicPartition.partition, currentLeaderEpoch: epoch.rawValue,
            snapshotID: .init(
                endOffset: snapshot.id.endOffset.rawValue, epoch: snapshot.id.epoch.rawValue),
            position: Int64(snapshot.size), replicaDirectoryID: directoryID)
        return FetchSnapshotRequest(
            clusterID: clusterID, replicaID: nodeID.rawValue,
            maxBytes: settings.fetchSnapshotMaxBytes,
            topics: [.init(name: Self.topicPartition.topic, partitions: [partition])])
    }

    func take(
        _ response: FetchSnapshotResponse, in body: [UInt8]
    ) throws(QuorumError) -> Bool {
        guard response.errorCode == KafkaError.none.rawValue,
            let reply = response.topics.first?.partitions.first
        else { return false }
        let endpoints = response.nodeEndpoints.map {
            ($0.nodeID, QuorumEndpoint(host: $0.host, port: $0.port))
        }
        let common = try applyLeaderAndEpoch(
            reply.errorCode, leader: reply.currentLeader.leaderID,
            epoch: reply.currentLeader.leaderEpoch, endpoints)
        if let common { return common }
        guard let role = role.follower, let partial = role.snapshot else { return false }
        if reply.errorCode == KafkaError.snapshotNotFound.rawValue {
            // Drop the partly fetched snapshot. The leader now has a newer one, which the next
            // Fetch response will name.
            try drop(partial, role)
            recordSuccessfulFetch(role)
            return true
        }
        guard reply.errorCode == KafkaError.none.rawValue,
            try add(reply, in: body, to: partial, role)
        else {
            try drop(partial, role)
            return false
        }
        recordSuccessfulFetch(role)
        return true
    }

    private func drop(_ partial: PartialSnapshot, _ role: FollowerRole) throws(QuorumError) {
        role.snapshot = nil
        try onDisk { () throws(FileError) in try partial.discard(in: log) }
    }

    /// Appends a chunk, and installs the snapshot once it is complete. Returns whether the chunk
    /// was valid.
    private func add(
        _ reply: FetchSnapshotResponse.PartitionSnapshot,
        in body: [UInt8], to partial: PartialSnapshot, _ role: FollowerRole
    ) throws(QuorumError) -> Bool {
        let id = SnapshotID(
            endOffset: Offset(reply.snapshotID.endOffset),
            epoch: LeaderEpoch(reply.snapshotID.epoch))
        guard id == partial.id, reply.position == Int64(partial.size),
            let bytes = reply.unalignedRecords.bytes(in: body), !bytes.isEmpty,
            Int64(partial.size + bytes.count) <= reply.size,
            reply.size <= Int64(MetadataLog.snapshotLimit)
        else { return false }
        try onDisk { () throws(FileError) in try partial.append(bytes) }
        guard Int64(partial.size) == reply.size else { return true }
        let contents: SnapshotContents
        do throws(QuorumError) {
            contents = try partial.finish(in: log) { (fetched) throws(QuorumError) in
                try checkHistory(of: fetched, id)
            }
        } catch {
            guard case .corrupt(let path, let reason) = error, path == partial.path else {
                try noteDamage(error)
                return false
            }
            emit(
                .report(
                    .refuses("The snapshot fetched from the quorum leader is corrupt: \(reason)")))
            return false
        }
        sometimes(.snapshotInstalled)
        role.snapshot = nil
        try log.start(behind: id)
        install(contents, id)
        try log.clean(now: now.wallMs)
        return true
    }
}
