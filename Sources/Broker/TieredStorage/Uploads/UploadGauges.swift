import DequeModule
import KafkaWire
import LogStorage
import RemoteLog

/// Computes a leader's upload metrics from its surveys, which continue while the store is down.
struct UploadGauges {
    let deletionLag: DelayedDeletions.Lag
    /// When the segments below each offset were first due, in ms since 1970.
    private var due = Deque<(end: Offset, sinceMs: Int64)>()
    /// The last catalog whose size was computed.
    private var measured: (catalog: Catalog, bytes: Int)?

    init(_ deletionLag: DelayedDeletions.Lag) { self.deletionLag = deletionLag }

    /// Returns the current values. Segments count as not uploaded until that is known.
    mutating func update(
        _ survey: LeaderLogState, _ catalog: Catalog?, nowMs: Int64
    ) -> TieringMetrics.Partition {
        var state = TieringMetrics.Partition()
        state.deleteLagBytes = deletionLag.bytes
        state.deleteLagSegments = deletionLag.segments
        if let catalog {
            if measured?.catalog !== catalog {
                measured = (catalog, catalog.segments.reduce(0) { $0 + $1.size })
            }
            state.remoteBytes = measured?.bytes ?? 0
            state.remoteSegments = catalog.segments.count
        }
        guard survey.copies else {
            due.removeAll()
            return state
        }
        let uploaded = max(survey.uploadedEnd ?? .zero, survey.lineage.localStartOffset)
        let waiting = survey.closed.drop { $0.offsets.upperBound <= uploaded }
        state.copyLagSegments = waiting.count
        state.copyLagBytes = waiting.reduce(0) { $0 + $1.size }
        while let first = due.first, first.end <= uploaded { due.removeFirst() }
        if survey.agedEnd > due.last?.end ?? uploaded { due.append((survey.agedEnd, nowMs)) }
        state.copyDueSinceMs = due.first?.sinceMs
        return state
    }
}
