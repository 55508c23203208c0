import KafkaWire

/// A log's knowledge of how the transactions that were open before some lost offsets have ended.
struct TransactionOutcomes {
    private let lost: Range<Offset>
    private let aborted: [ProducerID: [AbortedTransaction]]
    /// The producers at the log end.
    private let latest: ProducerTable

    /// Returns `nil` if a transaction index may be lost too, so that an abort could be unknown.
    /// The caller holds the log's lock.
    init?(before lost: Range<Offset>, in log: PartitionLog) throws(FileError) {
        let first = log.segmentIndex(of: lost.lowerBound)
        let bases = Set(log.segments[first...].map(\.baseOffset))
        let missing = log.manifest.gaps.lost.filter { !bases.contains($0.base) }
        guard missing.allSatisfy({ $0.end <= lost.lowerBound }) else { return nil }
        for segment in log.segments[first...] {
            guard try log.fileSystem.status(segment.path(.log)) != nil else { return nil }
        }
        do throws(LogError) {
            let entries = try log.abortedTransactions(
                from: log.segments[first].baseOffset, upTo: log.order(ofSegment: first).end)
            aborted = Dictionary(grouping: entries, by: \.producerID)
        } catch {
            // The read has recorded a damaged index for its own repair.
            guard case .io(let cause) = error else { return nil }
            throw cause
        }
        self.lost = lost
        latest = log.producers
    }

    /// Returns those of `producers` whose open transactions were committed, within the lost offsets
    /// or later. The ones for which no later commit is likely to replace a lost one come first.
    func committed(among producers: [ProducerState]) -> [ProducerID] {
        let committed = producers.filter { state in
            guard let first = state.currentTxnFirstOffset else { return false }
            let open = latest[state.producerID]?.currentTxnFirstOffset
            return open ?? lost.lowerBound >= lost.lowerBound
                && !aborted[state.producerID, default: []].contains {
                    $0.firstOffset < lost.lowerBound && $0.lastOffset >= first
                }
        }
        func isUrgent(_ id: ProducerID) -> Bool {
            latest[id]?.lastBatch?.lastOffset ?? .zero < lost.upperBound
                || aborted[id]?.last?.lastOffset ?? .zero > lost.lowerBound
        }
        let ids = committed.map(\.producerID)
        return ids.filter(isUrgent) + ids.filter { !isUrgent($0) }
    }
}
