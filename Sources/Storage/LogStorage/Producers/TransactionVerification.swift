public import KafkaWire

/// Proof that a producer and partition were verified with the transaction coordinator (KIP-890).
///
/// The guard is issued before the verification request and must still be current when the records
/// are appended. Any records or markers written in between invalidate it, so a response that
/// arrives after a marker cannot start a hanging transaction.
public struct VerificationGuard: Hashable, Sendable {
    let number: UInt64
}

/// The verification required to append transactional records.
public enum TransactionCheck: Equatable, Sendable {
    /// No check: verification is disabled, or the writer is a coordinator.
    case none
    /// This guard must be current, unless the producer's transaction is already open in the log.
    case needs(VerificationGuard?)
}

/// A pending check with the transaction coordinator that a producer's transaction includes this
/// partition (KIP-890).
struct VerificationEntry: Equatable {
    let current: VerificationGuard
    /// When the verification started, in milliseconds since the epoch.
    let startedMs: Int64
    /// Whether the producer's epoch is bumped for every transaction.
    let raisesEpochs: Bool
    /// The lowest sequence awaiting verification. A higher sequence must not be appended first.
    var lowestSequence: Int32
    var epoch: Int16

    mutating func note(sequence: Int32, epoch: Int16) {
        if epoch > self.epoch {
            self.epoch = epoch
            lowestSequence = sequence
        } else if epoch == self.epoch {
            lowestSequence = min(lowestSequence, sequence)
        }
    }
}

/// The pending transaction verifications of one log, by producer (KIP-890). They are not persisted:
/// after a restart, the client's retry starts a new one.
struct Verifications {
    private var entries: [ProducerID: VerificationEntry] = [:]
    private var given: UInt64 = 0

    subscript(id: ProducerID) -> VerificationEntry? { entries[id] }

    mutating func begin(
        _ id: ProducerID, sequence: Int32, epoch: Int16, raisesEpochs: Bool, now: Int64
    ) -> VerificationGuard {
        if entries[id] != nil {
            entries[id]?.note(sequence: sequence, epoch: epoch)
        } else {
            given += 1
            entries[id] = VerificationEntry(
                current: VerificationGuard(number: given), startedMs: now,
                raisesEpochs: raisesEpochs, lowestSequence: sequence, epoch: epoch)
        }
        return entries[id].map(\.current) ?? VerificationGuard(number: 0)
    }

    /// Ends the verification after the transaction's records were written. An open transaction
    /// needs no guard.
    mutating func end(_ id: ProducerID) {
        guard !entries.isEmpty else { return }
        entries[id] = nil
    }

    /// Ends the verification after a marker was written. If the producer's epoch is bumped for
    /// every transaction, a marker with the epoch being verified belongs to the previous
    /// transaction and is ignored.
    mutating func end(_ id: ProducerID, markerEpoch: Int16) {
        guard let entry = entries[id] else { return }
        if entry.raisesEpochs, entry.epoch == markerEpoch { return }
        entries[id] = nil
    }

    mutating func expire(now: Int64, after expirationMs: Int64) {
        guard !entries.isEmpty else { return }
        entries = entries.filter { now - $0.value.startedMs < expirationMs }
    }
}

extension PartitionLog {
    /// Starts verifying that a producer's transaction includes this partition, and returns the
    /// guard. Returns `nil` if the transaction is already open in this log and needs no
    /// verification.
    ///
    /// - Throws: `INVALID_PRODUCER_EPOCH` for a producer that has been fenced.
    public func beginVerification(
        _ id: ProducerID, epoch: Int16, sequence: Int32, raisesEpochs: Bool, now: Int64
    ) throws(AppendError) -> VerificationGuard? {
        if let state = producers[id] {
            try ProducerStaging.checkEpoch(epoch, of: id, state)
            if state.isInTransaction(epoch: epoch) { return nil }
            // Reproduces the behavior before KIP-890, which did not query the producer's
            // coordinator.
            if PlantedBug.zombieWrites.isPlanted, epoch < state.producerEpoch { return nil }
        }
        return producers.verifications.begin(
            id, sequence: sequence, epoch: epoch, raisesEpochs: raisesEpochs, now: now)
    }
}
