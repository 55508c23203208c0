import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// An event loop's request for the records at an offset below a partition's local start.
package struct RemoteRead: Sendable {
    package let cell: PartitionCell
    package let offset: Offset
    /// Whether the aborted transactions are needed.
    let listsAborted: Bool
    /// Distinguishes the partition's readers, each of which has its own read-ahead.
    let reader: String

    package init(cell: PartitionCell, offset: Offset, listsAborted: Bool, reader: String) {
        self.cell = cell
        self.offset = offset
        self.listsAborted = listsAborted
        self.reader = reader
    }
}

/// The error for a client whose remote read has failed.
package struct RemoteReadError: Error {
    package let code: KafkaError
    package let message: String

    /// No failure maps to OFFSET_OUT_OF_RANGE, after which consumers would skip records.
    init(_ error: StoreError) {
        code =
            switch error.kind {
            case .unavailable: .replicaNotAvailable
            case .corrupt: .corruptMessage
            case .notFound, .rejected, .localFile: .kafkaStorageError
            }
        message = error.description
    }

    package init(_ code: KafkaError, _ message: String) {
        self.code = code
        self.message = message
    }
}

/// The result of a `RemoteRead`, from which an event loop reads without waiting for the store.
package struct DownloadedRecords: Sendable {
    /// The reason why records cannot be read from a download.
    package enum Failure: Error {
        /// The download does not have the offset, or the log has changed. Request it again.
        case outdated
        /// The cache's file cannot be read. Discard it, and request it again.
        case unreadable(CachedBlock)
        /// The local log cannot be read.
        case log(LogError)
    }

    package let records: RemoteRecords
    /// The log's `truncationCount` for which the catalog was valid.
    let truncationCount: Int

    /// Returns whether these records can serve a read of `log` at `offset`.
    package func serves(_ offset: Offset, of log: PartitionLog, listingAborted: Bool) -> Bool {
        records.offsets.contains(offset) && truncationCount == log.truncationCount
            && (records.aborted != nil || !listingAborted)
            && records.localOffset ?? log.localStartOffset >= log.localStartOffset
    }

    /// Reads like `PartitionLog.read`. The caller holds the partition's lock.
    package func read(
        from offset: Offset, upTo end: Offset, _ bounds: FetchBounds, listingAborted: Bool,
        of log: PartitionLog
    ) throws(Failure) -> LogRead {
        guard serves(offset, of: log, listingAborted: listingAborted) else { throw .outdated }
        let maxBytes = max(0, bounds.maxBytes)
        guard let block = records.block else {
            // Compaction left no remote record after `offset` (KAFKA-15388).
            let next = records.offsets.upperBound
            guard next < end else { return LogRead(slice: nil, nextOffset: offset) }
            do throws(LogError) {
                return try log.read(
                    from: next, maxBytes: maxBytes, upTo: end,
                    atLeastOneBatch: bounds.atLeastOneBatch, listingAborted: listingAborted,
                    cachedOnly: bounds.cachedOnly)
            } catch {
                throw .log(error)
            }
        }
        var read: LogRead
        do throws(FileError) {
            read = try block.read(
                from: offset, maxBytes: maxBytes, upTo: end,
                atLeastOneBatch: bounds.atLeastOneBatch, cachedOnly: bounds.cachedOnly)
        } catch {
            throw .unreadable(block)
        }
        guard listingAborted, read.slice != nil else { return read }
        let next = read.nextOffset
        read.aborted = (records.aborted ?? []).filter {
            $0.lastOffset >= offset && $0.firstOffset < next
        }
        switch try localAborts(below: next, in: log, cachedOnly: bounds.cachedOnly) {
        case .success(let later): read.aborted += later
        case .failure(let cold): return LogRead(slice: nil, nextOffset: offset, cold: cold.slice)
        }
        return read
    }

    /// Returns the transactions that start below `end` and whose abort markers are not uploaded.
    private func localAborts(
        below end: Offset, in log: PartitionLog, cachedOnly: Bool
    ) throws(Failure) -> Result<[AbortedTransaction], ColdRead> {
        guard records.mayAbortLater else { return .success([]) }
        func search() throws(LogError) -> [AbortedTransaction] {
            try log.abortedTransactions(from: records.catalog.endOffset, upTo: end)
        }
        do throws(LogError) {
            guard cachedOnly else { return .success(try search()) }
            return try log.withoutWaiting(search)
        } catch {
            throw .log(error)
        }
    }
}

/// The records of a `RemoteRead`, or its error.
package typealias RemoteOutcome = Result<DownloadedRecords, RemoteReadError>
