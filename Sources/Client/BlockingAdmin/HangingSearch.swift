import MartletClient

/// A transaction that is open in a partition's log, but that no coordinator will end there.
package struct HangingTransaction {
    /// The partition in which the transaction is open.
    package var partition: TopicPartition
    /// The producer's state in that partition.
    package var producer: ActiveProducer
}

/// Looks for transactions that no coordinator will end.
package struct HangingSearch {
    /// A transaction is considered only if its producer's last write is older than this many
    /// milliseconds.
    package let age: Int64
    /// The broker whose replicas are queried; `nil` to query each partition's leader.
    package var broker: BrokerID?
    /// The maximum number of partitions per request to one given broker.
    private static let batch = 500

    /// Creates a search on the leaders, or on the replicas of `broker`.
    package init(age: Int64, broker: BrokerID? = nil) {
        self.age = age
        self.broker = broker
    }

    /// Returns the hanging transactions in `partitions`.
    package func run(
        in partitions: [TopicPartition], _ cluster: AdminSession
    ) throws -> [HangingTransaction] {
        let candidates = try candidates(partitions, cluster)
        return candidates.isEmpty ? [] : try confirmed(candidates, cluster)
    }

    /// Returns the open transactions whose last record is older than `age`.
    private func candidates(
        _ partitions: [TopicPartition], _ cluster: AdminSession
    ) throws -> [HangingTransaction] {
        var candidates: [HangingTransaction] = []
        // The client sends each leader only its own partitions.
        let size = broker == nil ? max(1, partitions.count) : Self.batch
        for some in partitions.batches(of: size) {
            let place = broker.map { "broker \($0)" } ?? "their leaders"
            let what = "Failed to describe producers for \(some.count) partitions on \(place)"
            let broker = broker
            let found = try Failure.reporting(what) {
                try cluster.call { try await $0.describeProducers(some, at: broker) }
            }.unwrapped { "\(what): \($0)" }
            let now = Clocks.wall
            for partition in some {
                for producer in found[partition] ?? []
                where producer.transactionStart != nil
                    && now.saturatingDifference(producer.lastTimestamp) > age
                {
                    candidates.append(.init(partition: partition, producer: producer))
                }
            }
        }
        return candidates
    }

    /// Returns the candidates for which no coordinator is due to write a marker.
    private func confirmed(
        _ candidates: [HangingTransaction], _ cluster: AdminSession
    ) throws -> [HangingTransaction] {
        let producers = Set(candidates.map(\.producer.producerID))
        let listings = try Failure.reporting(
            "Failed to list transactions for \(producers.count) producers"
        ) { try cluster.call { try await $0.listTransactions(producers: producers.sorted()) } }
        let ids = listings.filter { producers.contains($0.producerID) }
        var awaited: [ProducerID: Set<TopicPartition>] = [:]
        let names = ids.map(\.transactionalID)
        let descriptions = try cluster.call { await $0.describeTransactions(exactIDs: names) }
        for listing in ids {
            switch descriptions[listing.transactionalID] {
            case .success(let found)?:
                awaited[listing.producerID, default: []].formUnion(found.partitions)
            case .failure(let error)? where error.kafkaError != .transactionalIDNotFound:
                throw Failure("Failed to describe \(ids.count) transactions: \(error.cause)")
            default: break
            }
        }
        return candidates.filter {
            awaited[$0.producer.producerID]?.contains($0.partition) != true
        }
    }
}
