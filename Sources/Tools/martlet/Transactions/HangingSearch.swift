import MartletClient

/// A transaction that is open in a partition's log, and of whose end there no coordinator knows.
struct HangingTransaction {
    var partition: TopicPartition
    var producer: ActiveProducer
}

/// Looks for transactions that no coordinator will end.
struct HangingSearch {
    /// Only transactions whose last record is older, in ms.
    let age: Int64
    /// The replica to ask; `nil` for the leaders.
    var broker: BrokerID?
    /// Topics or partitions in one request.
    private static let batch = 500

    func run(
        in partitions: [TopicPartition], _ cluster: AdminSession
    ) throws -> [HangingTransaction] {
        let candidates = try candidates(partitions, cluster)
        return candidates.isEmpty ? [] : try confirmed(candidates, cluster)
    }

    /// Transactions that are open for longer than the maximum.
    private func candidates(
        _ partitions: [TopicPartition], _ cluster: AdminSession
    ) throws -> [HangingTransaction] {
        var rest = partitions[...]
        var candidates: [HangingTransaction] = []
        while !rest.isEmpty {
            let some = Array(rest.prefix(Self.batch))
            rest = rest.dropFirst(Self.batch)
            let place = broker.map { "broker \($0)" } ?? "their leaders"
            let what = "Failed to describe producers for \(some.count) partitions on \(place)"
            let broker = broker
            let found = try TransactionsTool.reporting(what) {
                try cluster.ask { try await $0.describeProducers(some, at: broker) }
            }.whole { "\(what): \($0)" }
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

    /// Those of which no coordinator knows that it has to write their marker.
    private func confirmed(
        _ candidates: [HangingTransaction], _ cluster: AdminSession
    ) throws -> [HangingTransaction] {
        let producers = Set(candidates.map(\.producer.producerID)).sorted()
        let listings = try TransactionsTool.reporting(
            "Failed to list transactions for \(producers.count) producers"
        ) { try cluster.ask { try await $0.listTransactions(producers: producers) } }
        let ids = listings.filter { producers.contains($0.producerID) }
        var awaited: [ProducerID: Set<TopicPartition>] = [:]
        let names = ids.map(\.transactionalID)
        let descriptions = try cluster.ask { await $0.describeTransactions(exactIDs: names) }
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
