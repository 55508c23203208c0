import KafkaWire
import LogStorage

/// Verifies, before a node changes any file, that its store holds every record that Apache Kafka
/// has removed from the node's replicas. It only reads the store.
package struct AdoptionCheck: Sendable {
    private static let parallelReplicas = 8

    /// The replicas to verify. If there are none, the node can start without reaching its store.
    package let replicas: [UnadoptedReplica]

    package init(_ replicas: [UnadoptedReplica]) { self.replicas = replicas }

    /// Runs the check.
    ///
    /// - Parameter then: receives a warning for each replica whose oldest records have expired, or
    ///   the reason why the node must not start. That is `corrupt`, with the remedy, if records
    ///   cannot be adopted, and otherwise the error of a request.
    package func run(_ client: StoreClient, then: @escaping StoreClient.Then<[String]>) {
        var starts = [Result<Offset, StoreError>](repeating: .success(.zero), count: replicas.count)
        inParallel(Array(replicas.indices), limit: Self.parallelReplicas) { index, done in
            Self.firstOffset(of: replicas[index], client) { result in
                starts[index] = result
                if case .failure(let error) = result, ![.corrupt, .notFound].contains(error.kind) {
                    return done(.failure(error))
                }
                done(.success(()))
            }
        } then: { result in
            result.continuing(then) { _ in
                client.list(BucketLayout.clusterPrefix) { listing in
                    then(listing.flatMap { verdict(starts, isInUse: !$0.isEmpty) })
                }
            }
        }
    }

    /// Returns the offset from which the store holds a replica's records.
    private static func firstOffset(
        of replica: UnadoptedReplica, _ client: StoreClient,
        then: @escaping StoreClient.Then<Offset>
    ) {
        let name = replica.partition
        let remote = replica.remoteOffsets
        CatalogLoader(client, topicID: replica.topicID, partition: name.partition).list { result in
            result.continuing(then) { listing in
                // A Martlet leader has adopted the partition, and its catalog is authoritative.
                guard listing.newest == nil else { return then(.success(remote.lowerBound)) }
                let lineage = Lineage(
                    logStartOffset: remote.lowerBound, localStartOffset: remote.upperBound,
                    endOffset: Offset(.max), epochs: replica.epochs)
                let scan = AdoptionScan(
                    client, topic: name.topic, topicID: replica.topicID, partition: name.partition)
                scan.catalog(for: lineage) { then($0.map(\.logStartOffset)) }
            }
        }
    }

    /// Decides whether expiry explains the records that are missing from the start of a log.
    ///
    /// - Parameter isInUse: whether a Martlet cluster has written to the store.
    private func verdict(
        _ starts: [Result<Offset, StoreError>], isInUse: Bool
    ) -> Result<[String], StoreError> {
        // A partition without any object suggests the wrong store, unless others are there.
        let isRightStore = isInUse || starts.contains { (try? $0.get()) != nil }
        var warnings: [String] = []
        var failures: [String] = []
        for (replica, start) in zip(replicas, starts) {
            let remote = replica.remoteOffsets
            func missing(before end: Offset) -> String {
                "\(replica.path): offsets \(remote.lowerBound) to \(end.rawValue - 1) are not in "
                    + "the remote store"
            }
            let expired = ", and are taken to have expired while this replica was stopped"
            switch start {
            case .success(remote.lowerBound): continue
            case .success(let first) where replica.mayHaveStaleStart:
                warnings.append(missing(before: first) + expired)
            case .success(let first): failures.append(missing(before: first))
            case .failure(let error)
            where error.kind == .notFound && replica.mayHaveStaleStart && isRightStore:
                warnings.append(missing(before: remote.upperBound) + expired)
            case .failure(let error): failures.append("\(replica.path): \(error)")
            }
        }
        guard let first = failures.first else { return .success(warnings) }
        let others = failures.count > 1 ? " (and \(failures.count - 1) more like it)" : ""
        return .failure(
            StoreError(
                .corrupt,
                "cannot adopt the remote segments of \(first)\(others). No file was changed. "
                    + "Check that the store and key prefix are those that Apache Kafka used. "
                    + "Otherwise start Kafka on this node, and restore the objects, delete these "
                    + "records, or wait until they have expired"))
    }
}
