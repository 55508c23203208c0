import KafkaRecords
import KafkaWire
import LogStorage

/// A leader that copies its batches from another cluster (ADR 66).
extension PartitionReplica {
    /// Whether every in-sync replica, or with `all` every replica, has exactly this leader's log.
    package func isAgreed(byAll all: Bool = false) -> Bool {
        let end = log.logEndOffset
        return leaderEpoch != nil && highWatermark == end
            && followers.allSatisfy {
                $0.logEndOffset == end || !all && !inSync.contains($0.broker)
            }
    }

    /// Whether the log has any offsets.
    package var hasRecords: Bool { log.logStartOffset < log.logEndOffset }

    /// The leader epoch of the last record that has one; `.none` if the log is empty or entirely in
    /// the legacy formats.
    package var lastRecordEpoch: LeaderEpoch { log.epoch(of: log.logEndOffset - 1) }

    /// Appends the source's complete batches unchanged, up to the first one whose epoch is above
    /// `epoch`. The log validates their CRCs and the order of their offsets and epochs.
    package func appendCopied(_ batches: RawSpan, upTo epoch: LeaderEpoch) throws(AppendError) {
        // An epoch without records would displace the start of the source's epoch before it.
        if log.latestEpoch != lastRecordEpoch {
            do throws(LogError) { try log.truncate(to: log.logEndOffset) } catch {
                throw AppendError(error)
            }
        }
        let start = log.logStartOffset
        var position = 0
        var isFirst = true
        // One append ends at the size of a segment.
        while let header = try? RecordBatchHeader(batches, at: position),
            header.sizeInBytes <= batches.byteCount - position,
            header.partitionLeaderEpoch <= epoch
        {
            if isFirst || header.nextOffset > log.logEndOffset {
                try appendAsFollower(batches.extracting(position..<batches.byteCount), epoch: epoch)
            }
            position += header.sizeInBytes
            isFirst = false
        }
        // An empty log has moved back to the base of a batch that spans its start, but the records
        // before the start must stay hidden.
        guard log.logStartOffset < start else { return }
        do throws(LogError) { try log.deleteRecords(before: start) } catch {
            throw AppendError(error)
        }
        highWatermark = max(highWatermark, start)
    }

    /// Forgets what this leader knows about the records that it is about to remove. Returns all
    /// delayed requests, to be woken.
    package func prepareLeaderTruncation() -> Wakes {
        stepDown()
        followers = followers.map { FollowerState($0.broker) }
        quietSessions = []
        return waiters.takeAll()
    }
}
