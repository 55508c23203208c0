import DequeModule
import KafkaWire
import LogStorage
import RemoteLog

/// Reads from the store the state that followers need to rebuild their logs (`ReplicaRebuild`).
final class RebuildDownloads {
    private struct Waiting {
        let start: () -> Void
        let fail: (StoreError) -> Void
    }

    /// The maximum number of partitions whose state is read at a time.
    private static let maxRunning = 16

    private let context: TieringContext
    private var running = 0
    private var waiting = Deque<Waiting>()

    private var client: StoreClient { context.scheduler.client() }

    init(_ context: TieringContext) { self.context = context }

    /// Loads the partition's newest catalog or, if that ends too early, builds one from the
    /// segments that Apache Kafka has uploaded.
    func catalog(
        of cell: PartitionCell, leader: LeaderTiers, then: @escaping StoreClient.Then<Catalog>
    ) {
        let (client, name) = (client, cell.topicPartition)
        inTurn(then) { done in
            CatalogLoader(client, topicID: cell.topicID, partition: name.partition).newest {
                $0.continuing(done) { stored in
                    if let stored, stored.endOffset >= leader.uploadedEnd {
                        return done(.success(stored))
                    }
                    let scan = AdoptionScan(
                        client, topic: name.topic, topicID: cell.topicID, partition: name.partition)
                    scan.catalog(
                        from: leader.logStartOffset, before: leader.uploadedEnd, epoch: leader.epoch
                    ) { result in
                        guard case .failure = result, let stored else { return done(result) }
                        done(.success(stored))
                    }
                }
            }
        }
    }

    /// Downloads and validates the producer snapshot at the end of a segment; `nil` if it has none.
    func snapshot(of segment: RemoteSegment, then: @escaping StoreClient.Then<[UInt8]?>) {
        let client = client
        inTurn(then) { done in
            client.producerSnapshot(of: segment) { done($0.map { $0?.bytes }) }
        }
    }

    /// Appends records from the store to a follower's log.
    func copy(_ target: RemoteCopy.Target, then: @escaping StoreClient.Then<Void>) {
        inTurn(then) { [context] done in RemoteCopy(target, context, then: done).advance() }
    }

    /// Runs `work` once there is capacity. If the store is unavailable, the waiting work fails too,
    /// instead of waiting for one timeout after another.
    private func inTurn<Value>(
        _ then: @escaping StoreClient.Then<Value>,
        _ work: @escaping (@escaping StoreClient.Then<Value>) -> Void
    ) {
        let start: () -> Void = { [self] in
            work { [self] result in
                running -= 1
                if case .failure(let error) = result, error.kind == .unavailable {
                    while let next = waiting.popFirst() { next.fail(error) }
                }
                then(result)
                startWaiting()
            }
        }
        waiting.append(Waiting(start: start, fail: { then(.failure($0)) }))
        startWaiting()
    }

    private func startWaiting() {
        while running < Self.maxRunning, let next = waiting.popFirst() {
            running += 1
            next.start()
        }
    }
}
