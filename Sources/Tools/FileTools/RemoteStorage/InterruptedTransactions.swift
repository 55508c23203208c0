import KafkaText
import KafkaWire
import MartletClient
import RemoteLog
import ToolSupport

/// The open transactions that have written to a deleted topic whose name a restore reuses.
///
/// A coordinator knows partitions only by name. Such a transaction could therefore continue in the
/// restored topic, and commit without its earlier records.
struct InterruptedTransactions {
    private let topic: String
    private let cluster: AdminSession
    private var ids: [String] = []
    /// The producers that had an open transaction at the deletion, and that no coordinator lists.
    private var unlisted: [ProducerID] = []

    /// - Parameter restore: The restore, whose topic does not exist yet.
    init(of restore: TopicRestore, _ cluster: AdminSession) throws {
        topic = restore.name
        self.cluster = cluster
        let producers = Set(
            restore.partitions.filter { !$0.isCut }.flatMap(\.openTransactions.keys))
        if restore.name == restore.source.name, !producers.isEmpty {
            // The list omits the transactional IDs that the caller may not describe.
            let listed = try cluster.call {
                try await $0.listTransactions(producers: producers.sorted())
            }
            unlisted = producers.subtracting(listed.map(\.producerID)).sorted()
        }
        let open = try cluster.call { try await $0.listTransactions(states: ["Ongoing"]) }
            .map(\.transactionalID)
        let described = try cluster.call { await $0.describeTransactions(exactIDs: open) }
        for id in open {
            switch described[id] {
            case .success(let transaction)?:
                let isAffected = transaction.partitions.contains { $0.topic == topic }
                if isAffected, transaction.state == "Ongoing" { ids.append(id) }
            case .failure(let error)?: throw failure(id, error)
            case nil: break
            }
        }
    }

    /// The warnings to print with the plan.
    var warnings: [String] {
        let fenced = ids.map {
            "transactional ID \($0) still has an open transaction in the deleted topic \(topic), "
                + "so the restore aborts all of it and fences its producer"
        }
        let unfenced = unlisted.map {
            "the transactional ID of producer \($0) was not found, so the producer is not fenced, "
                + "and could commit its open transaction without its earlier records in topic "
                + "\(topic); stop that producer, or restore with the DESCRIBE and WRITE "
                + "permissions on its transactional ID"
        }
        return fenced + unfenced
    }

    /// Aborts the transactions at their coordinators, so that their commits fail.
    func abort() throws {
        let results = try cluster.call { [ids] in await $0.fenceProducers(exactIDs: ids) }
        for id in ids {
            if case .failure(let error)? = results[id] { throw failure(id, error) }
        }
    }

    private func failure(_ id: String, _ error: ClientError) -> Failure {
        Failure(
            "The open transaction of transactional ID \(id) could continue in topic \(topic) "
                + "without its earlier records: \(error.cause)",
            remedy: "Repeat the restore after that transaction has ended or timed out.")
    }
}
