import KafkaWire
import LogStorage

extension Catalog {
    /// Whether the log may record how far an application has got, so that a restore must end it at
    /// the recovery point: a coordinator's or compacted topic, or one that Kafka Streams purges.
    package var mayHoldProgress: Bool { isBackup || topic.hasSuffix("-repartition") }

    /// Returns the entries for a range of offsets. The first one may start below it.
    package func segments(within range: Range<Offset>) -> [RemoteSegment] {
        var kept = segments.filter { $0.used.overlaps(range) }
        if let last = kept.last, last.used.upperBound > range.upperBound {
            kept[kept.count - 1].used = last.used.lowerBound..<range.upperBound
            kept[kept.count - 1].fingerprint = nil
        }
        return kept
    }

    /// Returns the catalog with which a restored log starts, which has these offsets.
    ///
    /// - Parameters:
    ///   - newest: The lost cluster's last catalog, whose later records become abandoned segments.
    ///   - missing: The keys of objects that do not exist.
    package func restored(
        _ offsets: Range<Offset>, replacing newest: Catalog, missing: Set<String>,
        as version: CatalogVersion, nowMs: Int64
    ) -> Catalog {
        let end = offsets.upperBound
        var later = newest.segments(within: end..<Offset(.max))
        if let first = later.first, first.used.lowerBound < end {
            later[0].used = end..<first.used.upperBound
        }
        sometimes(.tierRestoreCut, when: !later.isEmpty)
        let branches = later.split { missing.contains($0.logKey) }.map {
            CatalogBranch(sinceMs: nowMs, epochs: newest.epochs, segments: Array($0))
        }
        return Catalog(
            topic: topic, topicID: topicID, partition: partition, version: version,
            writtenMs: nowMs, logStartOffset: offsets.lowerBound,
            epochs: Lineage.epochs(epochs, within: offsets), segments: segments(within: offsets),
            abandoned: newest.abandoned + branches, discardedEnd: min(discardedEnd, end),
            isBackup: isBackup)
    }
}
