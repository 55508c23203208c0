import KafkaReplication
import KafkaWire
import LinkStatus
import LogStorage

/// A leader's part of `sealing` and `finishing`. It depends only on the log, so any later leader
/// can repeat it.
struct PartitionSeal {
    let leader: LocalLeader
    let state: LinkedTopic
    let context: LinkContext

    /// Does the work, and adds its findings to `status`. Returns the reason for a failure.
    func apply(_ status: inout PartitionLinkStatus) -> LinkFinding? {
        let (name, epoch, nowMs) = (leader.partition, leader.epoch, context.host.now.wallMs)
        var (producers, aborted): ([ProducerState], [ProducerState]) = ([], [])
        let failure = context.host.append(to: leader, bytes: 0) { replica throws(AppendError) in
            let log = replica.log
            // Followers that have copied more than this leader now find where they diverge.
            log.begin(epoch: epoch)
            guard state.phase == .finishing else { return producers = log.activeProducers() }
            if PlantedBug.linkOpenTransaction.isPlanted { return }
            aborted = try log.abortOpenTransactions(in: epoch, now: nowMs)
            if PlantedBug.linkKeptProducers.isPlanted { return }
            try log.resetProducers(below: ProducerID(state.producerIDLimit), in: epoch, now: nowMs)
        }
        for open in aborted.compactMap(transaction) {
            context.log(
                .warning,
                "aborted the transaction of producer \(open.producerID) in \(name), which starts "
                    + "at offset \(open.firstOffset)")
        }
        status.maxProducerID = producers.last?.producerID.rawValue
        status.openTransactions = Array(
            producers.compactMap(transaction).prefix(LinkReport.maxEntries))
        return failure.map { LinkFinding(.unavailable, "\(name)", "Cannot end the copy: \($0).") }
    }

    private func transaction(of producer: ProducerState) -> OpenLinkTransaction? {
        producer.currentTxnFirstOffset.map {
            OpenLinkTransaction(
                partition: leader.partition.partition, producerID: producer.producerID.rawValue,
                firstOffset: $0.rawValue)
        }
    }
}
