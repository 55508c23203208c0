import KafkaRecords
import KafkaWire

/// Finds the outcomes of a directory's transactions in one pass, and returns them in a second. It
/// keeps one byte for each transaction.
struct TransactionOutcomes {
    /// The result of a transaction; `unknown` if its marker is elsewhere or may have been lost.
    enum Outcome: String {
        case committed, aborted, unknown
    }

    /// The outcomes, in the order in which the transactions start.
    private var outcomes: [Outcome] = []
    private var started = 0
    /// The index in `outcomes` of each producer's open transaction.
    private var open: [ProducerID: Int] = [:]
    private var nextOffset: Offset?
    private var startsFile = true

    /// Runs the first pass.
    init(_ segments: [SetAsideDirectory.Segment]) throws {
        for segment in segments {
            var scan = try SegmentSalvage(segment)
            startFile()
            while let part = scan.next() { _ = advance(over: part) }
        }
        started = 0
        open = [:]
        nextOffset = nil
    }

    /// Must be called before the parts of each file.
    mutating func startFile() { startsFile = true }

    /// Returns the outcome of the next part, or `nil` if it is not a transaction's data.
    mutating func advance(over part: SegmentSalvage.Part) -> Outcome? {
        // After damage or a missing file, the next marker may belong to a later transaction.
        guard case .batch(let header, let records) = part else {
            open = [:]
            return nil
        }
        if startsFile, header.baseOffset != nextOffset { open = [:] }
        startsFile = false
        nextOffset = header.nextOffset
        guard header.isTransactional else { return nil }
        if header.isControl {
            if let index = open.removeValue(forKey: header.producerID), let record = records.first,
                let marker = try? TransactionMarker(record)
            {
                outcomes[index] = marker.isCommit ? .committed : .aborted
            }
            return nil
        }
        if let index = open[header.producerID] { return outcomes[index] }
        if started == outcomes.count { outcomes.append(.unknown) }
        open[header.producerID] = started
        started += 1
        return outcomes[started - 1]
    }
}
