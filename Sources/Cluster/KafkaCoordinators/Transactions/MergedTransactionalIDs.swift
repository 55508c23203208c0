import KafkaText

/// Detects, while a log is loaded, the transactional ids that Martlet 0.1.0 merged.
///
/// That release kept one transaction for all canonically equivalent ids, and wrote each record
/// under the spelling of its request. Replayed byte for byte, the last record of an earlier
/// spelling would be a second transaction with the same producer id, and its markers could commit
/// or abort the records of the current one. Two ids share a producer id in no other log.
struct MergedTransactionalIDs {
    /// The exact transactional id in the latest record for each id. The keys are `String`s, so they
    /// match all Unicode-equivalent spellings.
    private var latestSpellings: [String: String] = [:]
    /// The transactional ids whose last record was superseded by one with a different,
    /// Unicode-equivalent spelling.
    private(set) var superseded: UTF8Set = []

    /// Tracks a replayed record of `id`. Returns the Unicode-equivalent transactional id whose
    /// transaction the record continues, if any.
    ///
    /// - Parameter transactions: The state before the record.
    mutating func replay(
        _ id: String, _ transaction: Transaction?, in transactions: SlotTable<UTF8Key, Transaction>
    ) -> String? {
        superseded.remove(id)
        guard let transaction, let other = latestSpellings.updateValue(id, forKey: id),
            !other.hasSameBytes(as: id), let producerID = transactions[other]?.producer.id,
            producerID == transaction.producer.id || producerID == transaction.previousID
        else { return nil }
        superseded.insert(other)
        return other
    }
}
