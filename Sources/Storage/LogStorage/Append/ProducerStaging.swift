import KafkaProtocol
import KafkaRecords
import KafkaWire

/// The producer state changes of an append, staged until the batches are written.
struct ProducerStaging {
    /// The first staged producer state. It is stored inline because nearly every append has one
    /// producer; others go into `rest`.
    private var first: ProducerState?
    private var rest: [ProducerState] = []
    /// The index of each producer in `rest`. A follower's append can have thousands.
    private var indexes: [ProducerID: Int] = [:]
    private var completed: [CompletedTransaction] = []
    /// Producers whose verification has ended, with the epoch of the marker that ended it, if any.
    private var ended: [(ProducerID, markerEpoch: Int16?)] = []

    /// Whether a staged marker aborts a transaction.
    var hasAbort: Bool { completed.contains { $0.isAbort } }

    private func staged(_ id: ProducerID) -> ProducerState? {
        if let first, first.producerID == id { return first }
        return indexes[id].map { rest[$0] }
    }

    private mutating func stage(_ state: ProducerState) {
        if first == nil || first?.producerID == state.producerID {
            first = state
        } else if let index = indexes[state.producerID] {
            rest[index] = state
        } else {
            indexes[state.producerID] = rest.count
            rest.append(state)
        }
    }

    private func state(_ id: ProducerID, _ table: ProducerTable) -> ProducerState {
        staged(id) ?? table[id] ?? ProducerState(producerID: id)
    }

    /// Stages a data batch that will be assigned offsets from `baseOffset`.
    ///
    /// `origin` is `nil` if the batch was already validated (by the leader, or before a restart).
    /// `now` is when the producer was last active, in milliseconds since the epoch, if known; its
    /// record timestamps can be arbitrary.
    mutating func add(
        _ header: RecordBatchHeader, baseOffset: Offset, origin: AppendOrigin?,
        check: TransactionCheck = .none, now: Int64 = -1, _ table: ProducerTable
    ) throws(AppendError) {
        var state = state(header.producerID, table)
        if let origin {
            try Self.checkEpoch(header.producerEpoch, of: header.producerID, state)
            if header.isTransactional { try Self.checkVerified(header, state, check, table) }
            if origin == .client {
                let isOpen = state.isInTransaction(epoch: header.producerEpoch)
                try Self.checkSequence(
                    header, state, isOpen ? nil : table.verifications[header.producerID])
            }
            if state.currentTxnFirstOffset != nil, !header.isTransactional {
                throw .kafka(
                    .invalidTxnState,
                    "producer \(header.producerID) sent a non-transactional batch while it has an "
                        + "open transaction")
            }
        }
        state.add(
            ProducerBatch(
                lastSequence: header.lastSequence,
                lastOffset: baseOffset + Int64(header.lastOffsetDelta),
                offsetDelta: header.lastOffsetDelta, timestamp: header.maxTimestamp),
            epoch: header.producerEpoch)
        state.lastTimestamp = max(header.latestKnownTimestamp, now)
        if header.isTransactional, state.currentTxnFirstOffset == nil {
            state.currentTxnFirstOffset = baseOffset
            ended.append((header.producerID, nil))
        }
        stage(state)
    }

    /// Stages the marker of the control batch at `offset`.
    mutating func add(
        _ marker: TransactionEnd, _ header: RecordBatchHeader, at offset: Offset,
        origin: AppendOrigin?, transactionVersion: Int16, _ table: ProducerTable
    ) throws(AppendError) {
        var state = state(header.producerID, table)
        if origin != nil {
            try Self.checkMarker(marker, header, state, transactionVersion)
        }
        if let begun = state.currentTxnFirstOffset {
            completed.append(
                CompletedTransaction(
                    producerID: header.producerID, firstOffset: begun, lastOffset: offset,
                    isAbort: marker.isAbort))
        }
        ended.append((header.producerID, header.producerEpoch))
        state.adopt(epoch: header.producerEpoch)
        state.coordinatorEpoch = marker.coordinatorEpoch
        state.lastTimestamp = marker.timestamp
        state.currentTxnFirstOffset = nil
        stage(state)
    }

    /// Applies the staged changes to `table`. Returns the aborted transactions.
    func commit(to table: inout ProducerTable) -> [AbortedTransaction] {
        if let first { table.store(first) }
        for state in rest { table.store(state) }
        for (id, markerEpoch) in ended {
            if let markerEpoch {
                table.verifications.end(id, markerEpoch: markerEpoch)
            } else {
                table.verifications.end(id)
            }
        }
        if completed.isEmpty { return [] }
        var aborted: [AbortedTransaction] = []
        for (transaction, laterBegin) in zip(completed, laterTransactionStarts()) {
            if transaction.isAbort {
                sometimes(.abortIndexed)
                aborted.append(
                    AbortedTransaction(
                        producerID: transaction.producerID, firstOffset: transaction.firstOffset,
                        lastOffset: transaction.lastOffset,
                        lastStableOffset: min(
                            table.lastStableOffset(after: transaction), laterBegin)))
            }
            table.complete(transaction)
        }
        return aborted
    }

    /// Returns, for each completed transaction, the lowest first offset of the transactions that
    /// complete later in the same append. The table lacks those that also started in this append.
    private func laterTransactionStarts() -> [Offset] {
        var begins: [Offset] = []
        var earliest = Offset(.max)
        for transaction in completed.reversed() {
            begins.append(earliest)
            earliest = min(earliest, transaction.firstOffset)
        }
        return begins.reversed()
    }

    // MARK: Checks

    static func checkEpoch(
        _ epoch: Int16, of id: ProducerID, _ state: ProducerState
    ) throws(AppendError) {
        guard epoch >= state.producerEpoch || PlantedBug.zombieWrites.isPlanted else {
            sometimes(.producerFenced)
            throw .kafka(
                .invalidProducerEpoch,
                "producer \(id) sent epoch \(epoch), which is older than its current epoch "
                    + "\(state.producerEpoch)")
        }
    }

    /// Checks that the first records of a transaction carry a verification guard that is still
    /// valid.
    private static func checkVerified(
        _ header: RecordBatchHeader, _ state: ProducerState, _ check: TransactionCheck,
        _ table: ProducerTable
    ) throws(AppendError) {
        guard case .needs(let presentedGuard) = check,
            !state.isInTransaction(epoch: header.producerEpoch),
            !PlantedBug.zombieWrites.isPlanted
        else { return }
        let current = table.verifications[header.producerID]?.current
        guard let presentedGuard, presentedGuard == current else {
            throw .kafka(
                .invalidTxnState,
                "producer \(header.producerID) has no open transaction that includes this "
                    + "partition")
        }
    }

    private static func checkSequence(
        _ header: RecordBatchHeader, _ state: ProducerState, _ verification: VerificationEntry?
    ) throws(AppendError) {
        if let verification {
            // A producer whose epoch is bumped for every transaction (KIP-890) must start at
            // sequence 0: expiration cannot explain its missing state.
            let mustStartAtZero =
                verification.raisesEpochs && state.isEmpty && header.baseSequence != 0
            guard !mustStartAtZero, header.baseSequence <= verification.lowestSequence else {
                throw .kafka(
                    .outOfOrderSequenceNumber,
                    "out-of-order sequence number for producer \(header.producerID): its first "
                        + "batch has \(header.baseSequence), expected "
                        + "\(mustStartAtZero ? 0 : verification.lowestSequence)")
            }
        }
        // Any sequence is accepted from an unknown producer (new, expired, or with its records
        // deleted).
        if state.producerEpoch == -1 || PlantedBug.appendedRetry.isPlanted { return }
        let expected: Int32
        if header.producerEpoch != state.producerEpoch || state.lastSequence == .max {
            expected = 0
        } else {
            expected = state.lastSequence + 1
        }
        let isGap = header.baseSequence > expected
        guard header.baseSequence == expected || isGap && PlantedBug.acceptedGap.isPlanted else {
            sometimes(.sequenceGap)
            throw .kafka(
                .outOfOrderSequenceNumber,
                "out-of-order sequence number for producer \(header.producerID) with epoch "
                    + "\(header.producerEpoch): got \(header.baseSequence), expected \(expected)")
        }
    }

    private static func checkMarker(
        _ marker: TransactionEnd, _ header: RecordBatchHeader, _ state: ProducerState,
        _ transactionVersion: Int16
    ) throws(AppendError) {
        let epoch = header.producerEpoch
        // From transaction version 2, each transaction has its own epoch. A marker with the current
        // epoch is therefore late, unless it is a retry of the marker that ended the transaction
        // (KIP-890).
        let isRetry =
            epoch == state.producerEpoch
            && (state.currentTxnFirstOffset == nil || epoch == Int16.max)
        let isValid =
            transactionVersion >= 2
            ? epoch > state.producerEpoch || isRetry : epoch >= state.producerEpoch
        guard isValid else {
            throw .kafka(
                .invalidProducerEpoch,
                "the transaction marker for producer \(header.producerID) has the stale epoch "
                    + "\(epoch); the current epoch is \(state.producerEpoch)")
        }
        guard marker.coordinatorEpoch >= state.coordinatorEpoch else {
            throw .kafka(
                .transactionCoordinatorFenced,
                "the transaction marker for producer \(header.producerID) has the stale "
                    + "coordinator epoch \(marker.coordinatorEpoch); the current one is "
                    + "\(state.coordinatorEpoch)")
        }
    }
}
