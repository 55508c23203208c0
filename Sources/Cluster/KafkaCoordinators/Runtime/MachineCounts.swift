import KafkaText

extension GroupMachine {
    /// The number of groups of all types.
    package var itemCount: Int { groups.count }

    /// Returns whether the group exists.
    package func hasItem(_ id: String) -> Bool { groups[id] != nil }
}

extension TransactionMachine {
    /// The number of transactional ids. Operations that wait for a producer id count too, because
    /// nearly all of them create one.
    package var itemCount: Int { transactions.count + awaitingProducerID.count }

    /// Returns whether the transactional id exists.
    package func hasItem(_ id: String) -> Bool { transactions[id] != nil }
}
