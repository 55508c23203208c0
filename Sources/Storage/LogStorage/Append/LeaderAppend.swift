import KafkaProtocol
import KafkaRecords
public import KafkaWire

/// The result of validating the batches of an append.
struct StagedAppend {
    var nextOffset: Offset
    var maxTimestamp: Int64 = -1
    var producers = ProducerStaging()
    /// The original batch, if this append is a duplicate.
    var duplicate: ProducerBatch?
}

/// The validation rules for an append.
private struct AppendRules {
    let config: AppendConfig
    var origin: AppendOrigin
    var check: TransactionCheck
    var transactionVersion: Int16
    var mayDeferWrite: Bool
    /// The largest record timestamp of a single batch; `nil` if the headers have it.
    var maxTimestamp: Int64?
}

extension PartitionLog {
    /// Appends as the leader: validates the batches, assigns offsets and the leader epoch,
    /// and writes either all of them or none.
    ///
    /// `batches` holds one or more complete batches; its contents are undefined afterwards. A
    /// retry by an idempotent producer returns the original offsets with `isDuplicate` set. Nothing
    /// is durable until the next flush. Only client appends are limited to `segment.bytes`.
    /// - Parameters:
    ///   - now: milliseconds since the epoch.
    ///   - check: the verification that transactional records must pass.
    ///   - transactionVersion: the version used by the coordinator that writes markers (KIP-890).
    ///   - mayDeferWrite: whether small batches may stay in memory until `writeDeferred`, a read, a
    ///     flush or another write. They are lost if the process exits first. A log with a
    ///     `tailBudget` may keep them in any case.
    public func append(
        _ batches: inout MutableRawSpan, origin: AppendOrigin, leaderEpoch: LeaderEpoch,
        now: Int64, check: TransactionCheck = .none, transactionVersion: Int16 = 0,
        mayDeferWrite: Bool = false
    ) throws(AppendError) -> AppendInfo {
        try checkWritable(by: origin)
        let rules = AppendRules(
            config: appendConfig, origin: origin, check: check,
            transactionVersion: transactionVersion, mayDeferWrite: mayDeferWrite)
        guard origin == .client else { return try appendInPlace(&batches, leaderEpoch, now, rules) }
        let checked = try recordCheck(now: now).checkAll(batches.bytes)
        return try appendCopy(checked, leaderEpoch, now, rules)
    }

    /// Returns the validation that a client's batch must pass at `now`, in ms since the epoch.
    ///
    /// - Throws: if the log accepts no appends.
    package func recordCheck(now: Int64) throws(AppendError) -> RecordCheck {
        try checkWritable(by: .client)
        return RecordCheck(config: appendConfig, now: now)
    }

    /// Appends a client's batch in place, for which `recordCheck` has returned `checked`.
    package func append(
        _ batch: inout MutableRawSpan, checked: CheckedBatch, leaderEpoch: LeaderEpoch, now: Int64,
        check: TransactionCheck, mayDeferWrite: Bool
    ) throws(AppendError) -> AppendInfo {
        try checkWritable(by: .client)
        let rules = AppendRules(
            config: appendConfig, origin: .client, check: check, transactionVersion: 0,
            mayDeferWrite: mayDeferWrite, maxTimestamp: checked.maxTimestamp)
        if let copy = checked.rewritten { return try appendCopy(copy, leaderEpoch, now, rules) }
        return try appendInPlace(&batch, leaderEpoch, now, rules)
    }

    private func appendCopy(
        _ batches: [UInt8], _ leaderEpoch: LeaderEpoch, _ now: Int64, _ rules: AppendRules
    ) throws(AppendError) -> AppendInfo {
        var batches = batches
        var span = batches.mutableSpan
        // Bytes have no padding.
        var bytes = unsafe span.mutableBytes
        return try appendInPlace(&bytes, leaderEpoch, now, rules)
    }

    private func checkWritable(by origin: AppendOrigin) throws(AppendError) {
        if let failure { throw .io(failure) }
        guard appendConfig.isRestricted else { return }
        if config.isReadOnly { throw readOnlyError }
        if let error = config.access.rejection(of: origin, topic: topicPartition.topic) {
            throw error
        }
    }

    private var readOnlyError: AppendError {
        .kafka(
            .policyViolation,
            "the topic \(topicPartition.topic) is read-only, because it serves another cluster's "
                + "topic (martlet.remote.source.topic). Produce to that cluster instead")
    }

    private var exhaustedError: AppendError {
        .kafka(
            .unknownServerError,
            "\(topicPartition) has no offsets left after \(logEndOffset). Check the names of its "
                + "segments and log-start-offset-checkpoint, or create the topic again")
    }

    private func appendInPlace(
        _ batches: inout MutableRawSpan, _ leaderEpoch: LeaderEpoch, _ now: Int64,
        _ rules: AppendRules
    ) throws(AppendError) -> AppendInfo {
        resetTime(to: now)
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
        // Apply `segment.bytes` only to clients. A larger write from a coordinator must be
        // accepted, and gets its own segment.
        guard rules.origin != .client || batches.byteCount <= config.segmentBytes else {
            throw .kafka(
                .recordListTooLarge,
                "the record batches of \(batches.byteCount) bytes are larger than segment.bytes "
                    + "(\(config.segmentBytes))")
        }
        var info = AppendInfo(
            baseOffset: baseOffset, lastOffset: staged.nextOffset - 1,
            logAppendTime: config.timestampType == .logAppendTime ? now : -1)
        info.rolled = try write(
            batches.bytes, from: baseOffset, staged, now, mayDefer: rules.mayDeferWrite)
        epochs.assign(leaderEpoch, at: baseOffset)
        return info
    }

    /// Validates the batch at `position` and assigns its offset. Returns its size.
    private func stage(
        _ batches: inout MutableRawSpan, at position: Int, _ leaderEpoch: LeaderEpoch,
        _ now: Int64, _ rules: AppendRules, _ staged: inout StagedAppend
    ) throws(AppendError) -> Int {
        let config = rules.config
        // A batch header cannot have a larger base offset, because its last offset could overflow.
        guard staged.nextOffset < Offset(.max) - LogSegment.maxOffsetSpan - 1 else {
            throw exhaustedError
        }
        var header = try BatchCheck.header(batches.bytes, at: position)
        if rules.origin != .client {
            try BatchCheck.check(header, batches.bytes, at: position, rules.origin, config)
        }
        header.maxTimestamp =
            config.timestampType == .logAppendTime ? now : rules.maxTimestamp ?? header.maxTimestamp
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
                        "producer \(header.producerID) sent a duplicate batch together with new "
                            + "batches")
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
            throw .kafka(
                .corruptMessage, "cannot read the transaction marker of a control batch: \(error)")
        }
        guard let marker else { return }
        try staged.producers.add(
            marker, header, at: staged.nextOffset, origin: rules?.origin,
            transactionVersion: rules?.transactionVersion ?? 0, producers)
    }

    /// Appends batches that already have offsets and epochs, for a follower or the metadata log.
    /// The append is atomic unless two batches are separated by a gap wider than a segment.
    ///
    /// Offsets may have gaps (the leader's log may be compacted) but never decrease. A partial
    /// batch at the end is ignored. With `lastEpoch`, as used by a follower that refetches the
    /// remainder, the append also stops at the first batch that has a later epoch or does not fit
    /// into one segment with the preceding batches.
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

    /// Appends batches until one exceeds the offset range of the segment that holds the earlier
    /// ones. Returns the result and the number of bytes appended.
    private func appendToOneSegment(
        _ batches: RawSpan, upToEpoch lastEpoch: LeaderEpoch?
    ) throws(AppendError) -> (AppendInfo, size: Int) {
        var staged = StagedAppend(nextOffset: logEndOffset)
        var first: Offset?
        var segmentBase = logEndOffset
        var position = 0
        var newEpochs: [LeaderEpochCache.Entry] = []
        var epoch = epochs.cache.latest
        var denseFrom = manifest.gaps.denseFrom
        while let header = try BatchCheck.replicated(batches, at: position) {
            if let lastEpoch,
                header.partitionLeaderEpoch > lastEpoch
                    || position > 0 && position + header.sizeInBytes > config.segmentBytes
            {
                break
            }
            let previous = first == nil ? epochs.cache.epoch(of: logEndOffset - 1) : epoch
            try check(header, follows: staged.nextOffset, in: lastEpoch == nil ? .none : previous)
            if first == nil {
                first = header.baseOffset
                segmentBase = baseOfSegment(from: header.baseOffset, to: header.lastOffset)
            } else if header.lastOffset - segmentBase > LogSegment.maxOffsetSpan {
                break
            }
            if !header.isDense(from: staged.nextOffset) { denseFrom = header.nextOffset }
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
        guard let first else {
            throw .kafka(.corruptMessage, "the records contain no complete batch")
        }
        let whole = batches.extracting(0..<position)
        let rolled = try write(whole, from: first, staged, max(now, staged.maxTimestamp))
        manifest.allowGaps(below: denseFrom)
        for entry in newEpochs { epochs.assign(entry.epoch, at: entry.startOffset) }
        return (
            AppendInfo(baseOffset: first, lastOffset: staged.nextOffset - 1, rolled: rolled),
            position
        )
    }

    /// Checks that a replicated batch lowers neither the offset nor the leader epoch. The CRC does
    /// not cover them.
    private func check(
        _ header: RecordBatchHeader, follows next: Offset, in epoch: LeaderEpoch
    ) throws(AppendError) {
        let isOlder = header.partitionLeaderEpoch < epoch && header.partitionLeaderEpoch != .none
        guard header.baseOffset < next || header.lastOffsetDelta < 0 || isOlder else { return }
        throw .kafka(
            .unknownServerError,
            "cannot append a batch at offset \(header.baseOffset) to \(topicPartition): "
                + (isOlder
                    ? "its leader epoch \(header.partitionLeaderEpoch) is older than \(epoch)"
                    : "the next offset is \(next)"))
    }

    /// Writes validated batches and applies their state changes. Returns whether a new segment was
    /// rolled.
    private func write(
        _ bytes: RawSpan, from first: Offset, _ staged: borrowing StagedAppend, _ now: Int64,
        mayDefer: Bool = false
    ) throws(AppendError) -> Bool {
        let nextOffset = staged.nextOffset
        let segmentBase = baseOfSegment(from: first, to: nextOffset - 1)
        guard nextOffset - 1 - segmentBase <= LogSegment.maxOffsetSpan else {
            throw .kafka(
                .recordListTooLarge,
                "offsets \(first) to \(nextOffset - 1) span more than one segment can hold")
        }
        var isIntact = true
        do throws(FileError) {
            let rolled = try rollIfNeeded(
                bytes.byteCount, at: segmentBase, nextOffset - 1, staged.maxTimestamp, now)
            if staged.producers.hasAbort { try active.prepareForAbort() }
            try active.append(bytes, mayDefer: mayDefer, budget: tailBudget, isIntact: &isIntact)
            isIntact = false
            offsets.appended(bytes: bytes.byteCount, upTo: nextOffset)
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
