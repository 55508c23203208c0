import KafkaProtocol
import KafkaRecords
public import KafkaWire

/// What one pass over the batches of an append found.
struct StagedAppend {
    var nextOffset: Offset
    var maxTimestamp: Int64 = -1
    var producers = ProducerStaging()
    /// The batch had been appended before.
    var duplicate: ProducerBatch?
}

/// How an append is checked.
private struct AppendRules {
    let config: AppendConfig
    var origin: AppendOrigin
    var check: TransactionCheck
    var transactionVersion: Int16
    var mayDeferWrite: Bool
    /// `nil` when the records have been checked, or are a coordinator's.
    var records: RecordCheck?
}

extension PartitionLog {
    /// Appends as the leader: checks the batches, gives them offsets and the leader epoch where
    /// they lie, and writes all of them at once, or none.
    ///
    /// `batches` holds one or more whole batches; what it holds after a failure is undefined. A
    /// batch that an idempotent producer sent before gives the offsets of the original,
    /// `isDuplicate`. Nothing is durable before the next flush. Only what clients send may not be
    /// larger than `segment.bytes`.
    /// - Parameters:
    ///   - now: milliseconds since the epoch.
    ///   - check: what transactional records have to show.
    ///   - transactionVersion: of the coordinator that writes markers (KIP-890).
    ///   - mayDeferWrite: small batches may stay in memory until `writeDeferred`, a read, a flush
    ///     or another write: the end of the process loses them before that.
    public func append(
        _ batches: inout MutableRawSpan, origin: AppendOrigin, leaderEpoch: LeaderEpoch,
        now: Int64, check: TransactionCheck = .none, transactionVersion: Int16 = 0,
        mayDeferWrite: Bool = false
    ) throws(AppendError) -> AppendInfo {
        if let failure { throw .io(failure) }
        self.now = now
        var rules = AppendRules(
            config: appendConfig, origin: origin, check: check,
            transactionVersion: transactionVersion, mayDeferWrite: mayDeferWrite,
            records: origin == .client ? RecordCheck(config: appendConfig, now: now) : nil)
        if let records = rules.records, let compression = appendConfig.compressionType,
            var rewritten = try BatchRewriting(records, as: compression).rewritten(batches.bytes)
        {
            rules.records = nil
            var span = rewritten.mutableSpan
            // Bytes have no padding.
            var bytes = unsafe span.mutableBytes
            return try appendInPlace(&bytes, leaderEpoch, now, rules)
        }
        return try appendInPlace(&batches, leaderEpoch, now, rules)
    }

    /// Whether batches were appended that the file does not have yet.
    public var hasDeferredWrite: Bool { active.hasUnwritten }

    /// Writes those. After a failure they still count as appended.
    public func writeDeferred() throws(FileError) {
        if !isRetired { try active.writeDeferred() }
    }

    private func appendInPlace(
        _ batches: inout MutableRawSpan, _ leaderEpoch: LeaderEpoch, _ now: Int64,
        _ rules: AppendRules
    ) throws(AppendError) -> AppendInfo {
        let baseOffset = logEndOffset
        let config = rules.config
        var staged = StagedAppend(nextOffset: baseOffset)
        var position = 0
        repeat {
            position += try stage(&batches, at: position, leaderEpoch, now, rules, &staged)
            if let duplicate = staged.duplicate {
                return AppendInfo(
                    baseOffset: duplicate.firstOffset, lastOffset: duplicate.lastOffset,
                    logAppendTime: config.timestampType == .logAppendTime
                        ? duplicate.timestamp : -1, isDuplicate: true)
            }
        } while position < batches.byteCount
        // What a coordinator or a leader has written must be taken, in a segment of its own.
        guard rules.origin != .client || batches.byteCount <= config.segmentBytes else {
            throw .kafka(
                .recordListTooLarge,
                "\(batches.byteCount) bytes are more than segment.bytes, \(config.segmentBytes)")
        }
        var info = AppendInfo(
            baseOffset: baseOffset, lastOffset: staged.nextOffset + -1,
            logAppendTime: config.timestampType == .logAppendTime ? now : -1)
        info.rolled = try write(
            batches.bytes, from: baseOffset, staged, now, mayDefer: rules.mayDeferWrite)
        if epochs.assign(leaderEpoch, at: baseOffset) { unsynced.epochs = true }
        return info
    }

    /// Checks the batch at `position` and gives it its offset; its size.
    private func stage(
        _ batches: inout MutableRawSpan, at position: Int, _ leaderEpoch: LeaderEpoch,
        _ now: Int64, _ rules: AppendRules, _ staged: inout StagedAppend
    ) throws(AppendError) -> Int {
        let config = rules.config
        var header = try BatchCheck.header(batches.bytes, at: position)
        try BatchCheck.check(header, batches.bytes, at: position, rules.origin, config)
        if let records = rules.records {
            header.maxTimestamp = try records.largestTimestamp(
                header, batches.bytes, at: position)
        } else if config.timestampType == .logAppendTime {
            header.maxTimestamp = now
        }
        RecordBatchHeader.setMaxTimestamp(
            header.maxTimestamp, type: config.timestampType, in: &batches, at: position)
        if header.hasProducerID {
            if rules.origin == .client, !PlantedBug.appendedRetry.isPlanted,
                let duplicate = producers[header.producerID]?.duplicate(
                    epoch: header.producerEpoch, first: header.baseSequence,
                    last: header.lastSequence)
            {
                guard position == 0 else {
                    throw .kafka(
                        .duplicateSequenceNumber,
                        "producer \(header.producerID) repeats a batch along with new ones")
                }
                sometimes(.duplicateBatch)
                staged.duplicate = duplicate
                return header.sizeInBytes
            }
            try stageProducer(header, batches.bytes, at: position, rules, &staged)
        }
        RecordBatchHeader.setBaseOffset(staged.nextOffset, in: &batches, at: position)
        RecordBatchHeader.setPartitionLeaderEpoch(leaderEpoch, in: &batches, at: position)
        staged.maxTimestamp = max(staged.maxTimestamp, header.maxTimestamp)
        staged.nextOffset = staged.nextOffset + (Int64(header.lastOffsetDelta) + 1)
        return header.sizeInBytes
    }

    private func stageProducer(
        _ header: RecordBatchHeader, _ bytes: RawSpan, at position: Int, _ rules: AppendRules?,
        _ staged: inout StagedAppend
    ) throws(AppendError) {
        guard header.isControl else {
            return try staged.producers.add(
                header, baseOffset: staged.nextOffset, origin: rules?.origin,
                check: rules?.check ?? .none, now: now, producers)
        }
        let marker: TransactionEnd?
        do throws(WireError) {
            marker = try TransactionEnd(bytes, at: position, header)
        } catch {
            throw .kafka(.corruptMessage, "a control batch whose marker cannot be read: \(error)")
        }
        guard let marker else { return }
        try staged.producers.add(
            marker, header, at: staged.nextOffset, origin: rules?.origin,
            transactionVersion: rules?.transactionVersion ?? 0, producers)
    }

    /// Appends batches that have their offsets and epochs already, as a follower or the metadata
    /// log does; all of them or none, unless a gap wider than a segment lies between two.
    ///
    /// Offsets may have gaps (the leader's log may be compacted), but never go back. A batch that
    /// is cut off at the end is left out. With `lastEpoch`, as for a follower that asks again for
    /// what is missing, so is all from the first batch on that is of a later epoch, or that does
    /// not fit into one segment along with those before it.
    public func appendReplicated(
        _ batches: RawSpan, upToEpoch lastEpoch: LeaderEpoch? = nil
    ) throws(AppendError) -> AppendInfo {
        if let failure { throw .io(failure) }
        var (info, position) = try appendToOneSegment(batches, upToEpoch: lastEpoch)
        while lastEpoch == nil, try BatchCheck.replicated(batches, at: position) != nil {
            let rest = batches.extracting(position..<batches.byteCount)
            let (next, size) = try appendToOneSegment(rest, upToEpoch: nil)
            info = AppendInfo(
                baseOffset: info.baseOffset, lastOffset: next.lastOffset,
                rolled: info.rolled || next.rolled)
            position += size
        }
        return info
    }

    /// Appends the batches up to the first that is out of reach of a segment for those before it.
    /// How many bytes they have.
    private func appendToOneSegment(
        _ batches: RawSpan, upToEpoch lastEpoch: LeaderEpoch?
    ) throws(AppendError) -> (AppendInfo, size: Int) {
        var staged = StagedAppend(nextOffset: logEndOffset)
        var first: Offset?
        var segmentBase = logEndOffset
        var position = 0
        var newEpochs: [LeaderEpochCache.Entry] = []
        var epoch = epochs.latest
        while let header = try BatchCheck.replicated(batches, at: position) {
            if let lastEpoch,
                header.partitionLeaderEpoch > lastEpoch
                    || position > 0 && position + header.sizeInBytes > config.segmentBytes
            {
                break
            }
            guard header.baseOffset >= staged.nextOffset, header.lastOffsetDelta >= 0 else {
                throw .kafka(
                    .unknownServerError,
                    "a batch at offset \(header.baseOffset) of \(topicPartition) where "
                        + "\(staged.nextOffset) is next")
            }
            if first == nil {
                first = header.baseOffset
                segmentBase = baseOfSegment(from: header.baseOffset, to: header.lastOffset)
            } else if header.lastOffset - segmentBase > LogSegment.maxOffsetSpan {
                break
            }
            staged.nextOffset = header.baseOffset
            if header.hasProducerID {
                try stageProducer(header, batches, at: position, nil, &staged)
            }
            if header.partitionLeaderEpoch != epoch {
                epoch = header.partitionLeaderEpoch
                newEpochs.append(.init(epoch: epoch, startOffset: header.baseOffset))
            }
            staged.nextOffset = header.nextOffset
            staged.maxTimestamp = max(staged.maxTimestamp, header.latestKnownTimestamp)
            position += header.sizeInBytes
        }
        guard let first else { throw .kafka(.corruptMessage, "no whole batch to append") }
        let whole = batches.extracting(0..<position)
        let rolled = try write(whole, from: first, staged, max(now, staged.maxTimestamp))
        for entry in newEpochs where epochs.assign(entry.epoch, at: entry.startOffset) {
            unsynced.epochs = true
        }
        return (
            AppendInfo(baseOffset: first, lastOffset: staged.nextOffset + -1, rolled: rolled),
            position
        )
    }

    /// Writes checked batches and takes over what they change. Whether a segment was begun for
    /// them.
    private func write(
        _ bytes: RawSpan, from first: Offset, _ staged: borrowing StagedAppend, _ now: Int64,
        mayDefer: Bool = false
    ) throws(AppendError) -> Bool {
        let nextOffset = staged.nextOffset
        let segmentBase = baseOfSegment(from: first, to: nextOffset + -1)
        guard nextOffset + -1 - segmentBase <= LogSegment.maxOffsetSpan else {
            throw .kafka(
                .recordListTooLarge,
                "offsets \(first) to \(nextOffset + -1) are more than a segment can have")
        }
        var isIntact = true
        do throws(FileError) {
            let rolled = try rollIfNeeded(
                bytes.byteCount, at: segmentBase, nextOffset + -1, staged.maxTimestamp, now)
            if staged.producers.hasAbort { try active.prepareForAbort() }
            try active.append(bytes, mayDefer: mayDefer, isIntact: &isIntact)
            isIntact = false
            logEndOffset = nextOffset
            appendedBytes += bytes.byteCount
            for aborted in staged.producers.commit(to: &producers)
            where !PlantedBug.unlistedAbort.isPlanted { try active.note(aborted) }
            producers.endOffset = nextOffset
            return rolled
        } catch {
            if !isIntact {
                sometimes(.appendFailed)
                markFailed(error)
            }
            throw .io(error)
        }
    }
}
