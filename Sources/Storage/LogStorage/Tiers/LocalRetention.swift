import KafkaWire

/// Local retention (KIP-405): deletes segments that the remote store holds, without advancing the
/// log start offset.
///
/// A segment is deleted only once recovery no longer needs it: the log start offset, the leader
/// epochs and the producer snapshot at its end must be durable. The caller therefore flushes the
/// log while `needsFlushForTiering`, and applies retention again. Segments that are deleted
/// together each need that snapshot, because a crash can interrupt the deletion after any of them.
extension PartitionLog {
    /// Returns whether a closed segment is past local retention, but is not known to be uploaded.
    package func isRetentionAwaitingUpload(now: Int64, highWatermark: Offset) throws(LogError)
        -> Bool
    {
        guard config.tiering?.mode == .tiered else { return false }
        let count = try localPlan(now: now, upTo: min(highWatermark, active.baseOffset)).count
        return count > 0 && segments[count].baseOffset > max(uploadedEnd ?? .zero, logStartOffset)
    }

    /// The first offset at which the replicas are known to differ. Local retention keeps the
    /// records from there on, because the remote copy may be the wrong one.
    package var disputedFrom: Offset? {
        get { tier.disputedFrom }
        set { tier.disputedFrom = newValue }
    }

    /// Returns the first snapshot that local retention needs and recovery has deleted. Pass its
    /// contents to `storeSnapshot`.
    package func snapshotAwaitedByRetention(now: Int64, highWatermark: Offset) throws(LogError)
        -> SnapshotSource?
    {
        guard config.tiering?.mode == .tiered else { return nil }
        let count = try localPlan(now: now, upTo: min(highWatermark, deletableEnd)).count
        let ends = segments.dropFirst().prefix(count).map(\.baseOffset)
        let missing = ends.first { $0 > logStartOffset && !snapshots.contains($0) }
        return missing.map(snapshotSource)
    }

    /// Returns the segments that local retention can delete now if their indexes are right. They
    /// exclude the active one.
    func localRetentionPlan(now: Int64, highWatermark: Offset) throws(LogError) -> RetentionPlan {
        var plan = try localPlan(now: now, upTo: min(highWatermark, deletableEnd))
        let next = segments.dropFirst().prefix(plan.count)
        let safe = next.prefix { canStartLocally(at: $0.baseOffset) }
        plan.reasons.removeLast(plan.count - safe.count)
        return plan
    }

    func applyLocalRetention(now: Int64, highWatermark: Offset) throws(LogError) -> RetentionResult
    {
        let plan = try verifiedPart(of: localRetentionPlan(now: now, highWatermark: highWatermark))
        for segment in segments.dropLast() { segment.closeFiles() }
        sometimes(.tierLocalSegmentsDeleted, when: plan.count > 0)
        try updateRemoteHeadMarker(deleting: plan.count)
        let result = try deleteSegments(because: plan.reasons)
        // Roll an expired active segment so that it can be uploaded (KAFKA-15047). While earlier
        // segments wait for the store, that would only create more small ones.
        if segments.count == 1, try localPlan(now: now, upTo: highWatermark).rollsActiveSegment {
            try rollActiveSegment(olderThanMs: .min, now: now)
        }
        return result
    }

    /// Creates the marker before a deletion that leaves a remote head, and removes it once the log
    /// has none. A remote head that was adopted from Apache Kafka has no marker until it grows.
    private func updateRemoteHeadMarker(deleting count: Int) throws(LogError) {
        try failingLog { () throws(FileError) in
            if segments[count].baseOffset <= logStartOffset {
                try RemoteHeadMarker.remove(in: directory, fileSystem)
            } else if count > 0 {
                try RemoteHeadMarker.create(in: directory, fileSystem)
            }
        }
    }

    /// The offset below which closed segments are uploaded, or durably below the log start offset.
    private var deletableEnd: Offset {
        guard let stored = tier.storedStart else { return .zero }
        if PlantedBug.tierEarlyDeletion.isPlanted { return syncedClosedEnd }
        let uploaded = min(uploadedEnd ?? .zero, tier.disputedFrom ?? Offset(.max))
        return min(syncedClosedEnd, max(uploaded, min(stored, logStartOffset)))
    }

    /// Returns whether recovery can rebuild the producer state without the records below `offset`.
    private func canStartLocally(at offset: Offset) -> Bool {
        offset <= logStartOffset || snapshots.isDurable(offset)
    }

    /// Returns the segments below `end` that are past local retention. As in Kafka, it also
    /// applies if `cleanup.policy` is empty.
    private func localPlan(now: Int64, upTo end: Offset) throws(LogError) -> RetentionPlan {
        var limits = config
        limits.delete = true
        limits.retentionMs = config.tiering?.localRetentionMs ?? -1
        limits.retentionBytes = config.tiering?.localRetentionBytes ?? -1
        return try plan(limits, now: now, upTo: end, isLocal: true)
    }
}
