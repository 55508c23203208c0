import KafkaWire

/// The input of a cleaning pass, captured under the partition's lock (`PartitionLog.cleanerInput`).
public struct CleanerInput: Sendable {
    let directory: String
    let fileSystem: any FileSystem
    let config: LogConfig
    /// The log's truncation count. Segment contents may differ after a truncation.
    let generation: Int
    let repairCount: Int
    let gapLimit: Offset?
    let gaps: GapRules
    let logStartOffset: Offset
    let logEndOffset: Offset
    let flushedOffset: Offset
    /// All closed segments below `range.firstUncleanableOffset`, oldest first.
    let segments: [CleanerSegment]
    /// The remaining segments, which end with the active one. Only their markers are read.
    let laterSegments: [CleanerSegment]
    let producers: ProducerStates
    let highWatermark: Offset
    let range: CleanableRange

    /// The base offset of the segment after `segments`.
    var segmentsEnd: Offset { laterSegments[0].baseOffset }

    /// Opens a segment. The indexes of `laterSegments` continue those of `segments`.
    func walk(ofSegment index: Int) throws(CleanerError) -> SegmentWalk {
        let segment = segment(at: index)
        let end = end(ofSegment: index)
        // Records below the log start offset may be missing.
        let gaps = end > logStartOffset ? gaps : GapRules(denseFrom: end)
        return try SegmentWalk(
            segment, BatchOrder(gaps: gaps, next: segment.baseOffset, end: end), in: directory,
            fileSystem: fileSystem)
    }

    /// Returns the base offset of the next segment, or the log end offset.
    func end(ofSegment index: Int) -> Offset {
        let isLast = index + 1 == segments.count + laterSegments.count
        return isLast ? logEndOffset : segment(at: index + 1).baseOffset
    }

    private func segment(at index: Int) -> CleanerSegment {
        index < segments.count ? segments[index] : laterSegments[index - segments.count]
    }
}
