import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Reads from the store the state that followers need to rebuild their logs (`ReplicaRebuild`).
package final class RebuildDownloads {
    private let context: TieringContext
    private let queue = StoreQueue(limit: 16)

    private var client: StoreClient { context.scheduler.client() }

    init(_ context: TieringContext) { self.context = context }

    /// Loads the partition's newest catalog or, if that ends too early, builds one from the
    /// segments that Apache Kafka has uploaded.
    package func catalog(
        of cell: PartitionCell, leader: LeaderTiers, then: @escaping StoreClient.Then<Catalog>
    ) {
        let client = client
        let name = cell.topicPartition
        queue.run(then) { done in
            CatalogLoader(client, topicID: cell.topicID, partition: name.partition).newest {
                $0.continuing(done) { stored in
                    if let stored, stored.endOffset >= leader.uploadedEnd {
                        return done(.success(stored))
                    }
                    let scan = AdoptionScan(
                        client, topic: name.topic, topicID: cell.topicID, partition: name.partition)
                    scan.catalog(
                        from: leader.logStartOffset, before: leader.uploadedEnd, epoch: leader.epoch
                    ) { scanned in
                        // The absence of the oldest segments must not raise this replica's start.
                        let result = scanned.tryMap { catalog throws(StoreError) -> Catalog in
                            if catalog.logStartOffset <= leader.logStartOffset { return catalog }
                            throw .vanished("offset \(leader.logStartOffset) of \(name)")
                        }
                        guard case .failure = result, let stored else { return done(result) }
                        done(.success(stored))
                    }
                }
            }
        }
    }

    /// Downloads and validates the producer snapshot at the end of a segment; `nil` if it has none.
    package func snapshot(of segment: RemoteSegment, then: @escaping StoreClient.Then<[UInt8]?>) {
        let client = client
        queue.run(then) { done in
            client.producerSnapshot(of: segment) { done($0.map { $0?.bytes }) }
        }
    }

    /// Appends records from the store to a follower's log.
    package func copy(_ target: RemoteCopy.Target, then: @escaping StoreClient.Then<Void>) {
        queue.run(then) { [context] done in RemoteCopy(target, context, then: done).advance() }
    }
}
