import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus

/// A leader's part of `sealing` and `finishing`. It depends only on the log, so any later leader
/// can repeat it.
struct PartitionSeal {
    let leader: LocalLeader
    let state: LinkedTopic
    let context: LinkContext

    /// Does the work, and adds its findings to `status`. Returns the reason for a failure.
    func apply(_ status: inout PartitionLinkStatus) -> LinkFinding? {
        let name = leader.partition
        let epoch = leader.epoch
        let nowMs = context.host.now.wallMs
        var producers: [ProducerState] = []
        var maxProducerID: ProducerID?
        var aborted: [ProducerState] = []
        let failure = context.host.append(to: leader, bytes: 0) { replica throws(AppendError) in
            let log = replica.log
            // Followers that have copied more than this leader now find where they diverge.
            log.begin(epoch: epoch)
            guard state.phase == .finishing else {
                producers = log.producersInTransaction()
                maxProducerID = log.producerStates.lastID
                let isAnyAbsent = replica.isAgreed() && !replica.isAgreed(byAll: true)
                guard state.isForced, isAnyAbsent, !replica.hasEndMarker else { return }
                return try markEnd(of: log, nowMs: nowMs)
            }
            if PlantedBug.linkOpenTransaction.isPlanted { return }
            aborted = try log.abortOpenTransactions(in: epoch, now: nowMs)
            if PlantedBug.linkKeptProducers.isPlanted { return }
            try log.resetProducers(below: ProducerID(state.producerIDLimit), in: epoch, now: nowMs)
        }
        for open in aborted.compactMap({ $0.openTransaction(in: name.partition) }) {
            context.log(
                .warning,
                "aborted the transaction of producer \(open.producerID) in \(name), which starts "
                    + "at offset \(open.firstOffset)")
        }
        status.maxProducerID = maxProducerID?.rawValue
        let open = producers.compactMap { $0.openTransaction(in: name.partition) }
        status.openTransactions = Array(open.prefix(LinkReport.maxEntries))
        return failure.map { LinkFinding(.unavailable, "\(name)", "Cannot end the copy: \($0).") }
    }

    /// Appends a marker without effect in the leader's epoch. An absent replica may have copied
    /// more, and would otherwise win a comparison of the logs after their end was reported.
    private func markEnd(of log: PartitionLog, nowMs: Int64) throws(AppendError) {
        var unused: Int64 = 0
        while log.producer(ProducerID(unused)) != nil { unused += 1 }
        let batch: [UInt8]
        do {
            batch = try TransactionMarker(isCommit: false, coordinatorEpoch: -1).batch(
                producerID: ProducerID(unused), producerEpoch: -1, timestamp: nowMs,
                baseOffset: log.logEndOffset, partitionLeaderEpoch: leader.epoch)
        } catch {
            throw .kafka(.unknownServerError, "an abort marker cannot be built: \(error)")
        }
        // Bytes have no padding.
        _ = try unsafe log.appendReplicated(batch.span.bytes)
    }
}

extension PartitionReplica {
    /// Whether a log in `sealing` ends with the marker of this or an earlier leader. The epochs of
    /// all copied batches are at least `TakeoverGaps.epoch` below the leader's.
    var hasEndMarker: Bool {
        leaderEpoch.map { lastRecordEpoch.rawValue > $0.rawValue - TakeoverGaps.epoch } ?? false
    }

    /// The transaction that holds `read_committed` consumers back, if there is one.
    var oldestOpenTransaction: [OpenLinkTransaction] {
        guard visibleEnd(readCommitted: true) < highWatermark else { return [] }
        let partition = log.topicPartition.partition
        let open = log.producersInTransaction().compactMap { $0.openTransaction(in: partition) }
        return open.min { $0.firstOffset < $1.firstOffset }.map { [$0] } ?? []
    }
}

extension ProducerState {
    /// Returns the report's entry for the producer's open transaction, if it has one.
    func openTransaction(in partition: Int32) -> OpenLinkTransaction? {
        currentTxnFirstOffset.map {
            OpenLinkTransaction(
                partition: partition, producerID: producerID.rawValue, firstOffset: $0.rawValue)
        }
    }
}
