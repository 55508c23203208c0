import KafkaWire

extension PartitionLog {
    /// A restored topic starts at the next multiple of this leader epoch, so that every replica can
    /// distinguish the restored records from its own (ADR 62).
    package static let restoredEpochStep: Int32 = 1 << 20

    /// Forgets the sequences of restored records, before the log leads in `epoch`. A producer that
    /// has written them starts again at sequence 0 in the new topic, which is not a duplicate.
    package func forgetRestoredSequences(leadingIn epoch: LeaderEpoch) {
        guard epoch.rawValue >= Self.restoredEpochStep else { return }
        let first = LeaderEpoch(epoch.rawValue - epoch.rawValue % Self.restoredEpochStep)
        let start = epochHistory.first { $0.epoch >= first }?.startOffset ?? logEndOffset
        producers.forgetBatches(below: start)
    }
}
