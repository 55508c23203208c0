import KafkaRecords
import KafkaWire
import LogStorage

/// Fuzz targets for whole logs: a partition directory is opened, read, written and reopened.
let logTargets = [FuzzTarget("log", fuzzLog), FuzzTarget("append", fuzzAppend)]

private let topicPartition = TopicPartition(topic: "t", partition: 0)
private let topicID = KafkaUUID(high: 1, low: 2)
private let now: Int64 = 1_700_000_000_000

/// The parameters for opening a log, taken from the first bytes of the input.
private struct Opening {
    var cleanShutdown: Bool
    var recoveryPoint: Offset
    var logStartOffset: Offset
    var cleanedOffset: Offset
    var config = LogConfig()

    init(_ input: inout FuzzInput) {
        let flags = input.byte()
        cleanShutdown = flags & 1 == 1
        config.compact = flags & 2 == 2
        config.indexIntervalBytes = flags & 4 == 4 ? 1 : 4096
        config.segmentBytes = flags & 8 == 8 ? 1024 : 1 << 20
        if flags & 16 == 16 { config.tiering = TieringConfig() }
        recoveryPoint = Offset(max(0, input.number()))
        logStartOffset = Offset(max(0, input.number()))
        cleanedOffset = Offset(max(0, input.number()))
    }

    /// Whether opening the log validates all of its batches.
    var checksEverything: Bool { !cleanShutdown && recoveryPoint == .zero }

    func open(_ disk: MemoryFileSystem) throws(LogError) -> PartitionLog {
        try PartitionLog.open(
            directory: "/d", topicPartition: topicPartition, topicID: topicID, config: config,
            fileSystem: disk, recoveryPoint: recoveryPoint, logStartOffset: logStartOffset,
            cleanedOffset: cleanedOffset, cleanShutdown: cleanShutdown, now: now)
    }
}

/// Each input file is a kind byte, a base offset and length-prefixed content. Opening the files
/// must either fail with an error or yield a log that can be read, used, closed and reopened.
private func fuzzLog(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    var opening = Opening(&input)
    var files: [String: [UInt8]] = [:]
    while !input.isAtEnd, files.count < 16 {
        let kind = input.byte()
        let base = Offset(max(0, input.number()))
        var content = input.piece()
        if kind & 0x80 != 0 { repair(&content, kind) }
        files[fileName(kind, base)] = content
    }
    let disk = disk(files)
    guard let log = try? opening.open(disk) else { return }
    read(log, isChecked: opening.checksEverything)
    use(log)
    guard let (start, end) = close(log) else { return }
    opening.cleanShutdown = true
    opening.logStartOffset = start
    guard let again = try? opening.open(disk) else {
        return require(false, "cannot open a log that was closed cleanly")
    }
    require(
        again.logEndOffset == end,
        "the log end offset changed from \(end) to \(again.logEndOffset) on reopening")
    require(
        again.logStartOffset == start,
        "the log start offset changed from \(start) to \(again.logStartOffset) on reopening")
    read(again, isChecked: opening.checksEverything)
}

private func fileName(_ kind: UInt8, _ base: Offset) -> String {
    let kinds = SegmentFileKind.allCases
    let states = SegmentFileName.State.allCases
    let choice = Int(kind & 0x1F)
    if choice == 25 { return LogManifest.name.text }
    if choice == 22 { return "restart-epochs" }
    if choice == 23 { return "remote-log-start-checkpoint" }
    // This file holds a producer snapshot, and `repair` treats this choice as one.
    if choice == 24 { return "restart-\(base)-\(base.rawValue / 2)" }
    guard choice < kinds.count * states.count else {
        return choice & 1 == 0 ? "leader-epoch-checkpoint" : PartitionMetadataFile.fileName
    }
    return SegmentFileName(
        baseOffset: base, kind: kinds[choice % kinds.count], state: states[choice / kinds.count]
    ).text
}

/// Repairs the checksums, which a fuzzer would never get right.
private func repair(_ content: inout [UInt8], _ kind: UInt8) {
    let kinds = SegmentFileKind.allCases
    switch kinds[Int(kind & 0x1F) % kinds.count] {
    case .log: repairBatches(&content)
    case .producerSnapshot: repairSnapshot(&content)
    case .offsetIndex, .timeIndex, .transactionIndex: break
    }
}

/// Reads the whole log and checks that its offsets increase.
private func read(_ log: PartitionLog, isChecked: Bool) {
    require(
        log.logStartOffset <= log.logEndOffset, "the log end offset is below the log start offset")
    require(
        log.flushedOffset <= log.logEndOffset, "the flushed offset is beyond the log end offset")
    var next = log.localStartOffset
    while next < log.logEndOffset {
        guard
            let found = try? log.read(
                from: next, maxBytes: 512, upTo: log.logEndOffset, atLeastOneBatch: true),
            let slice = found.slice, let bytes = try? slice.bytes()
        else { break }
        require(found.nextOffset > next, "reading at offset \(next) makes no progress")
        if isChecked { bytes.withSpan { checkBatches($0, upTo: found.nextOffset) } }
        next = found.nextOffset
    }
    let end = log.logEndOffset
    let stable = log.lastStableOffset(highWatermark: end)
    require(stable <= end, "the last stable offset is beyond the log end offset")
    _ = try? log.abortedTransactions(from: log.logStartOffset, upTo: end)
    _ = try? log.offset(forTimestamp: now, upTo: end)
    _ = try? log.offset(forTimestamp: 0, upTo: end)
    _ = try? log.maxTimestampOffset()
    _ = log.endOffset(forEpoch: log.latestEpoch)
    _ = log.epoch(of: log.logStartOffset)
}

private func checkBatches(_ bytes: RawSpan, upTo end: Offset) {
    var batches = BatchIterator(bytes)
    do throws(BatchError) {
        while let batch = try batches.next() {
            try RecordBatchHeader.verifyCRC(
                bytes, at: batch.range.lowerBound, header: batch.header)
            require(
                batch.header.lastOffset < end, "a batch extends beyond the upper bound of the read")
        }
        require(batches.trailingBytes == 0, "a read returned a partial batch")
    } catch {
        require(false, "recovery accepted a corrupt batch: \(error)")
    }
}

/// Appends as a leader and as an idempotent producer, then lets time pass.
private func use(_ log: PartitionLog) {
    for producer in [ProducerID.none, ProducerID(7)] {
        var builder = RecordBatchBuilder(
            .init(
                producerID: producer, producerEpoch: producer == .none ? -1 : 0,
                baseSequence: producer == .none ? -1 : 0))
        builder.append(timestamp: now, key: [1], value: [2])
        guard var batch = try? builder.finish() else { return }
        var span = batch.mutableSpan
        // Safe because `UInt8` has no padding.
        var bytes = unsafe span.mutableBytes
        let end = log.logEndOffset
        let epoch = LeaderEpoch(max(0, log.latestEpoch.rawValue))
        guard
            let info = try? log.append(&bytes, origin: .client, leaderEpoch: epoch, now: now)
        else { continue }
        require(
            info.isDuplicate || info.baseOffset == end,
            "a batch was appended at an unexpected offset")
    }
    log.expireProducers(now: now + 1)
    _ = log.activeProducers()
    _ = try? log.applyRetention(now: now, highWatermark: log.logEndOffset)
}

private func close(_ log: PartitionLog) -> (start: Offset, end: Offset)? {
    let range = (log.logStartOffset, log.logEndOffset)
    return (try? log.close(clean: true)) == nil ? nil : range
}

/// Returns whether a coordinator, which is trusted, could have written these batches.
private func isCoordinators(_ batches: [UInt8]) -> Bool {
    // Safe because `UInt8` has no padding.
    var iterator = unsafe BatchIterator(batches.span.bytes)
    do throws(BatchError) {
        while let batch = try iterator.next() {
            let header = batch.header
            guard header.magic == 2, header.recordCount > 0,
                header.lastOffsetDelta == header.recordCount - 1
            else { return false }
        }
        return iterator.trailingBytes == 0 && !batches.isEmpty
    } catch {
        return false
    }
}

/// Appends batches as from a producer, a leader or a coordinator, one piece per append. A byte
/// before each piece selects the origin and whether checksums are repaired.
private func fuzzAppend(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    var opening = Opening(&input)
    opening.logStartOffset = .zero
    opening.cleanShutdown = false
    opening.recoveryPoint = .zero
    let disk = disk([:])
    guard let log = try? opening.open(disk) else {
        return require(false, "cannot open a log in an empty directory")
    }
    for _ in 0..<16 where !input.isAtEnd {
        let mode = input.byte()
        var batches = input.piece()
        if mode & 0x80 != 0 { repairBatches(&batches) }
        let end = log.logEndOffset
        if mode & 3 == 0 {
            batches.withSpan { _ = try? log.appendReplicated($0) }
        } else if mode & 3 == 1 && !batches.isEmpty || isCoordinators(batches) {
            var span = batches.mutableSpan
            // Safe because `UInt8` has no padding.
            var bytes = unsafe span.mutableBytes
            _ = try? log.append(
                &bytes, origin: mode & 3 == 1 ? .client : .coordinator,
                leaderEpoch: LeaderEpoch(Int32(mode >> 2 & 7)), now: now)
        }
        require(log.logEndOffset >= end, "an append shortened the log")
        if mode & 0x40 != 0 { log.expireProducers(now: now) }
    }
    read(log, isChecked: true)
    guard let (start, end) = close(log), end > .zero else { return }
    guard let again = try? opening.open(disk) else {
        return require(false, "cannot open a log after a crash")
    }
    require(
        again.logEndOffset == end,
        "the recovered log ends at \(again.logEndOffset), expected \(end)")
    require(
        again.logStartOffset == start,
        "the recovered log starts at the wrong offset, \(again.logStartOffset)")
    read(again, isChecked: true)
}
