import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells

/// Verifies a replica that will remain after a reassignment has removed the others, and then
/// compares it with them.
final class ReductionCheck: @unchecked Sendable {
    // Sendable: `ReductionChecks` runs one step at a time, and uses only `cell` meanwhile.

    /// The result of a step.
    enum Outcome: Sendable {
        case again
        /// The log needs a repair or a comparison first, or cannot be read now.
        case waiting
        case intact
    }

    let cell: PartitionCell
    /// The offset below which the log is verified.
    private var verified = Offset.zero
    /// The log end offset at the first step. The broker checks later records as it appends them.
    private var end: Offset?
    private var current: SegmentScrub?
    private var previous: SegmentScrub?
    private var hasRequestedComparison = false

    init(_ cell: PartitionCell) { self.cell = cell }

    /// Verifies a bounded part of the log, and reports any damage for repair. Blocks.
    func step(_ view: BrokerView, _ effects: inout BackgroundEffects) -> Outcome {
        guard let scrub = current else {
            let outcome = cell.locked { startSegment(of: $0.log) }
            return outcome == .intact ? compare(view, &effects) : outcome
        }
        let limit = scrub.position + SegmentRepair.stepBytes
        do throws(FileError) {
            while try scrub.step() {
                if scrub.position >= limit { return .again }
            }
        } catch {
            current = nil
            // A segment that retention or the cleaner has removed is no fault of the disk.
            if cell.locked({ $0.log.retains(scrub) }) {
                effects.failures.append((cell.logDirectory, error))
            }
            return .waiting
        }
        current = nil
        return cell.locked { replica in
            guard replica.log.confirms(scrub) else { return .again }
            let offset = max(scrub.offsets.lowerBound, replica.log.logStartOffset)
            for finding in scrub.findings {
                effects.wakes +=
                    view.damage?.suspect(
                        replica.log, at: offset, reason: "\(finding.path): \(finding.reason)",
                        rewrites: true) ?? []
            }
            guard scrub.findings.isEmpty else { return .waiting }
            verified = scrub.offsets.upperBound
            previous = scrub
            return .again
        }
    }

    private func compare(_ view: BrokerView, _ effects: inout BackgroundEffects) -> Outcome {
        guard let board = view.scrub?.comparisons else { return .intact }
        let partition = ComparedPartition(name: cell.topicPartition, topicID: cell.topicID)
        if !exchange(&hasRequestedComparison, with: true) {
            effects.wakes += board.compare(partition)
        }
        return board.isEqual(partition) ? .intact : .waiting
    }

    private func startSegment(of log: PartitionLog) -> Outcome {
        guard log.failure == nil, !log.hasDamage else { return .waiting }
        let end = self.end ?? log.logEndOffset
        self.end = end
        if verified < end { current = log.scrub(from: verified, after: previous) }
        // A finished scrub keeps its files open.
        previous = nil
        return current == nil ? .intact : .again
    }
}
