import KafkaReplication
import KafkaWire
import LogStorage

extension PartitionCell {
    /// Runs a check without the lock, and applies its result. Blocks.
    fileprivate func verify(_ check: TimestampCheck) throws(LogError) {
        var check = check
        check.run()
        let replica = enter()
        defer { leave() }
        try replica.log.complete(check)
    }

    /// Verifies the timestamps by which `min.compaction.lag.ms` has passed for `range`. Blocks.
    package func verifyCompactionLag(of range: CleanableRange) throws(LogError) {
        let checks = try lookUp { replica throws(LogError) -> [TimestampCheck] in
            var checks: [TimestampCheck] = []
            guard replica.log.config.minCompactionLagMs > 0 else { return [] }
            for segment in replica.log.closedSegments(endingAbove: range.firstDirtyOffset)
            where segment.offsets.lowerBound < range.firstUncleanableOffset {
                checks += try replica.log.timestampChecks(ofSegmentAt: segment.offsets.lowerBound)
            }
            return checks
        }
        for check in checks { try verify(check) }
    }

    /// Verifies the largest timestamp of a segment. After a finding, the segment cannot be exported
    /// until it is repaired. Blocks.
    package func verifyTimestamp(ofSegmentAt base: Offset) throws(LogError) {
        let checks = try lookUp { replica throws(LogError) -> [TimestampCheck] in
            guard replica.currentEpoch != nil else { return [] }
            return try replica.log.timestampChecks(ofSegmentAt: base)
        }
        for check in checks { try verify(check) }
    }
}

extension MaintenanceOutcome {
    /// The bytes after which a round of retention starts no further `TimestampCheck`. It then
    /// deletes the verified segments, instead of keeping all until a large backlog has been read.
    static let maxVerifiedBytes = 1 << 30

    /// Whether retention may have skipped segments, so that its next round should start soon.
    package var isRetentionUnfinished: Bool { verifiedBytes >= Self.maxVerifiedBytes }

    /// Runs the checks that fit in this round. Blocks.
    package mutating func verify(_ checks: [TimestampCheck], of cell: PartitionCell)
        throws(LogError)
    {
        for check in checks where !isRetentionUnfinished {
            verifiedBytes += check.size
            try cell.verify(check)
        }
    }
}
