import ClusterController
import KafkaCoordinators
import KafkaWire
import LogStorage
import RemoteLog

/// Builds the replicas that a plan assigns to one node.
package final class NodeRestore {
    /// The replicas that were built.
    package struct Report {
        /// By log directory, each replica's log start offset and log end offset.
        package var logs: [String: [TopicPartition: Range<Offset>]] = [:]
        /// The transactions that were aborted, and the positions that were corrected.
        package var notes: [String] = []
        /// The number of replicas that will be copied from their leaders instead.
        package var skipped = 0
    }

    private struct Replica {
        let name: TopicPartition
        let topicID: KafkaUUID
        let epoch: LeaderEpoch
        let source: ClusterBackup.Source
    }

    private static let parallelReplicas = 8

    private let context: ReplicaRestore.Context
    private let generation: Int32
    private let directories: [String]
    private var replicas: [Replica] = []
    /// The bytes and the replicas that were placed in each directory.
    private var loads: [(bytes: Int, count: Int)]
    private var report = Report()

    init(
        _ plan: ClusterBackup, _ entry: ClusterObjects.Backup, _ controller: Controller,
        directories: [String], client: StoreClient, fileSystem: any FileSystem
    ) {
        let ends = plan.topics.map { topic in
            RestoredPositions.Topic(
                name: topic.name, id: topic.id,
                ends: topic.partitions.map {
                    let end = $0.source.map { $0.positionLimit ?? $0.offsets.upperBound }
                    return topic.isReadOnly ? .max : end?.rawValue ?? 0
                })
        }
        context = ReplicaRestore.Context(
            client: client, fileSystem: fileSystem, controller: controller, topics: ends,
            nowMs: entry.writtenMs)
        generation = entry.owner.generation
        self.directories = directories
        loads = directories.map { _ in (0, 0) }
        for topic in plan.topics {
            for (index, partition) in topic.partitions.enumerated()
            where partition.replicas.contains(controller.settings.nodeID) {
                guard let source = partition.source else { continue }
                replicas.append(
                    Replica(
                        name: TopicPartition(topic: topic.name, partition: Int32(index)),
                        topicID: topic.id, epoch: LeaderEpoch(partition.leaderEpoch), source: source
                    ))
            }
        }
    }

    /// Builds the replicas that have a catalog. The node creates the others when it starts.
    func run(then: @escaping StoreClient.Then<Report>) {
        inParallel(replicas, limit: Self.parallelReplicas, restore) { [self] result in
            report.notes.sort()
            then(result.map { report })
        }
    }

    private func restore(_ replica: Replica, then: @escaping StoreClient.Then<Void>) {
        let loader = CatalogLoader(
            context.client, topicID: replica.topicID, partition: replica.name.partition)
        loader.read(replica.source.version) { [self] result in
            switch result {
            case .failure(let error): skip(replica, nil, loader, after: error, then: then)
            case .success(let catalog): build(replica, catalog, loader, then: then)
            }
        }
    }

    private func build(
        _ replica: Replica, _ catalog: Catalog, _ loader: CatalogLoader,
        then: @escaping StoreClient.Then<Void>
    ) {
        let bytes = catalog.isBackup ? catalog.segments.reduce(0) { $0 + $1.size } : 0
        // Copies are spread by their size, and the empty tiered logs by their number.
        let emptiest = loads.indices.min {
            bytes > 0 ? loads[$0] < loads[$1] : loads[$0].count < loads[$1].count
        }
        let index = emptiest ?? 0
        loads[index] = (loads[index].bytes + bytes, loads[index].count + 1)
        let name = replica.name
        let directory = directories[index]
        let path = "\(directory)/\(name)"
        ReplicaRestore.run(
            name, from: catalog, appending: replica.source.appended, epoch: replica.epoch, in: path,
            context
        ) {
            [self] result in
            switch result {
            case .failure(let error): skip(replica, path, loader, after: error, then: then)
            case .success(let outcome):
                report.logs[directory, default: [:]][name] = outcome.offsets
                if outcome.abortedTransactions > 0 {
                    report.notes.append(
                        "\(name): open transactions aborted: \(outcome.abortedTransactions)")
                }
                if outcome.correctedPositions > 0 {
                    report.notes.append(
                        "\(name): group offsets moved back or deleted: "
                            + "\(outcome.correctedPositions)")
                }
                then(.success(()))
            }
        }
    }

    /// Passes true to `then` if the restored cluster has claimed the partition, or has recorded the
    /// deletion of its topic.
    private func isSuperseded(_ loader: CatalogLoader, then: @escaping StoreClient.Then<Bool>) {
        loader.list { [generation] result in
            result.continuing(then) { listing in
                if listing.fences(.restore(generation: generation)) { return then(.success(true)) }
                let id = loader.layout.topicID
                loader.store.listCluster { result in
                    then(result.map { $0.deletions.contains { $0.topicID == id } })
                }
            }
        }
    }

    /// Skips a replica whose objects the restored cluster has already replaced or deleted. That is
    /// safe: the partition then has a leader and an ISR, to which this node does not belong.
    private func skip(
        _ replica: Replica, _ path: String?, _ loader: CatalogLoader, after error: StoreError,
        then: @escaping StoreClient.Then<Void>
    ) {
        let failure = StoreError(error.kind, "cannot restore \(replica.name): \(error)")
        guard error.kind == .notFound else { return then(.failure(failure)) }
        isSuperseded(loader) { [self] result in
            result.continuing(then) { isSuperseded in
                guard isSuperseded else { return then(.failure(failure)) }
                report.skipped += 1
                do throws(FileError) {
                    if let path { try context.fileSystem.removeTree(path) }
                } catch {
                    return then(.failure(StoreError(.localFile, error.description)))
                }
                then(.success(()))
            }
        }
    }
}
