public import KafkaWire

/// Passes fetched data and errors to the reader, and follows its progress (ADR 75).
extension ConsumerCore {
    /// The pause before a request that an ACL has denied is repeated.
    static let denialPause = Duration.seconds(1)

    /// Removes and returns the oldest fetched data (chunk) of a partition that is neither paused
    /// nor being revoked.
    public mutating func takeChunk() -> FetchedChunk? {
        hasRead = true
        let place = chunks.firstIndex { partitions[$0.partition]?.isOpen == true }
        return place.map { chunks.remove(at: $0) }
    }

    /// Returns whether the reader may hand out records of a chunk that it has taken.
    package func mayDeliver(_ chunk: FetchedChunk) -> Bool {
        guard let partition = partitions[chunk.partition] else { return false }
        return partition.generation == chunk.generation && partition.isOpen
    }

    /// Takes back the remainder of a chunk that may not be delivered, instead of `release`.
    package mutating func putBack(_ chunk: FetchedChunk) {
        guard isCurrent(chunk.partition, generation: chunk.generation) else {
            return release(chunk)
        }
        chunks.insert(chunk, at: 0)
    }

    /// Drops the buffered data of the paused partitions, which is fetched again after `resume`.
    mutating func dropPausedData() {
        let paused = chunks.filter { chunk in
            partitions[chunk.partition]?.isPaused == true
                && isCurrent(chunk.partition, generation: chunk.generation)
        }
        for (id, own) in Dictionary(grouping: paused, by: \.partition) {
            // The reader may still hold earlier data.
            guard let partition = partitions[id], case .fetching = partition.state,
                partition.bufferedBytes == own.reduce(0, { $0 + $1.size })
            else { continue }
            let offset = own[0].fetchOffset
            partition.fetchOffset = offset
            partition.fetchEpoch = partition.position == offset ? partition.positionEpoch : .none
            partition.bufferedBytes = 0
            for broker in fetches.keys { fetches[broker]?.generations[id] = nil }
            discard { $0.partition == id }
        }
    }

    /// Removes and returns the oldest error not yet reported to the reader.
    public mutating func takeError() -> ClientError? {
        errors.isEmpty ? nil : errors.removeFirst()
    }

    /// The error of every further read, once the membership has ended for good.
    package var terminalError: ClientError? {
        guard let failure = group?.failure else { return nil }
        return failure.isFatal ? failure : .fenced("the consumer has left its group: \(failure)")
    }

    /// Releases the buffer space of fetched data that was fully consumed or dropped.
    public mutating func release(_ chunk: FetchedChunk) {
        bufferedBytes -= chunk.size
        network.statistics.consumedBytes += chunk.size
        if let partition = partitions[chunk.partition], partition.generation == chunk.generation {
            partition.bufferedBytes -= chunk.size
        }
    }

    /// Stops consuming the partition of a chunk that cannot be decoded, until a seek or retry. The
    /// position stays before the corrupt batch, and the data fetched after it is dropped. The
    /// caller must still `release` the chunk.
    package mutating func failPartition(of chunk: FetchedChunk, _ error: ClientError? = nil) {
        guard let partition = partitions[chunk.partition], partition.generation == chunk.generation
        else { return }
        partition.generation = takeGeneration()
        partition.bufferedBytes = 0
        partition.fetchOffset = partition.position ?? chunk.fetchOffset
        partition.fetchEpoch = partition.positionEpoch
        partition.state = .failed()
        partition.lastError = error
        discard { $0.partition == chunk.partition }
    }

    /// Stops fetching a partition, and reports why.
    mutating func fail(
        _ partition: ConsumedPartition, _ error: ClientError, search: OffsetSearch? = nil
    ) {
        partition.state = .failed(error, search: search)
        partition.lastError = error
        partition.retryAt = nil
        // The handler may still seek.
        if partition.handlerTicket == nil { emit(error) }
    }

    /// Repeats the fetches and position lookups that failed, after a backoff. Unreported denials
    /// are dropped, because each partition of a topic has one. Other errors must be taken first.
    package mutating func retryFailedPartitions(now: ClientInstant) {
        for id in order {
            guard let partition = partitions[id], retry(partition) else { continue }
            delay(partition, now)
        }
    }

    /// Repeats the denied requests, after `denialPause`.
    mutating func retryDenials(_ now: ClientInstant) {
        for id in order {
            guard let partition = partitions[id], case .failed(let error?, _) = partition.state,
                error.isReadDenial
            else { continue }
            if let due = partition.retryAt {
                if due <= now { _ = retry(partition) }
            } else {
                partition.retryAt = now + Self.denialPause
            }
        }
    }

    /// Returns whether the partition had failed, and is fetched or looked up again.
    private mutating func retry(_ partition: ConsumedPartition) -> Bool {
        guard case .failed(let error, let search) = partition.state,
            search != nil || partition.position != nil
        else { return false }
        if let unreported = errors.firstIndex(where: { $0 == error }) {
            guard error?.isReadDenial == true else { return false }
            errors.remove(at: unreported)
        }
        partition.state = search.map { .unknown($0) } ?? .fetching
        return true
    }

    /// Records that the reader has started waiting for records.
    public mutating func readerWaits(_ now: ClientInstant) { idleness.beginWait(now) }

    /// Records that the reader has stopped waiting.
    public mutating func readerStoppedWaiting(_ now: ClientInstant) {
        idleness.endWait(now)
        group?.lastRead = now
    }

    /// Returns whether data that was fetched under this generation of the partition's position is
    /// still valid: the partition is still assigned, and its position has not been moved since.
    public func isCurrent(_ id: TopicPartition, generation: UInt64) -> Bool {
        partitions[id]?.generation == generation
    }

    /// Records that the reader has processed all records before `offset`, `count` of them since the
    /// last call. The position never moves backwards.
    public mutating func consumed(
        _ id: TopicPartition, generation: UInt64, to offset: Offset, epoch: LeaderEpoch,
        count: Int = 0
    ) {
        network.statistics.recordsConsumed += count
        guard let partition = partitions[id], partition.generation == generation,
            offset > partition.position ?? .zero
        else { return }
        hasRead = true
        partition.position = offset
        partition.positionEpoch = epoch
    }

    mutating func keep(_ chunk: FetchedChunk) {
        chunks.append(chunk)
        bufferedBytes += chunk.size
        partitions[chunk.partition]?.bufferedBytes += chunk.size
        outputs.append(.readable)
    }

    mutating func emit(_ error: ClientError) {
        // Do not queue an error again while an equal one is still waiting for the application.
        guard !errors.contains(error) else { return }
        errors.append(error)
        outputs.append(.readable)
    }

    mutating func discard(where isUnwanted: (FetchedChunk) -> Bool) {
        for chunk in chunks where isUnwanted(chunk) { bufferedBytes -= chunk.size }
        chunks.removeAll(where: isUnwanted)
    }
}
