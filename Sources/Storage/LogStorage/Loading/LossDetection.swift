import KafkaWire

/// Compares the segments on disk with the evidence of what the log must contain.
extension SegmentLoader {
    /// Reads the manifest, whose log start offset overrides the checkpoints: they have no checksum.
    /// If both copies are corrupt, the log opens like one that has none.
    mutating func readManifest(among names: [String]) throws(LogError) {
        let copies = [LogManifest.name.text, LogManifest.copyName.text]
        defer { if self.manifest == nil { limitCheckpointedStart(among: names) } }
        guard copies.contains(where: names.contains) else { return }
        do throws(FileError) {
            let found = try LogManifest.read(in: directory, fileSystem)
            manifest = found.manifest
            ignoredFiles += found.skipped
        } catch {
            throw .io(error)
        }
        guard let manifest else { return }
        gaps.denseFrom = manifest.denseFrom
        if PlantedBug.inferredStart.isPlanted { return }
        if cleanShutdown, logStartOffset > manifest.logStartOffset {
            ignoredFiles.append(
                "the checkpointed log start offset is \(logStartOffset), but records were deleted "
                    + "only below offset \(manifest.logStartOffset)")
        }
        logStartOffset = manifest.logStartOffset
    }

    /// Lowers a log start offset that only a checkpoint gives, if the leader epochs contradict it.
    /// After a clean shutdown, also of Apache Kafka, the first epoch starts at that offset.
    private mutating func limitCheckpointedStart(among names: [String]) {
        guard cleanShutdown, var start = epochs.entries.first?.startOffset else { return }
        if !mayHaveRemoteHead {
            let logs = names.compactMap { SegmentFileName($0) }
                .filter { $0.kind == .log && $0.state == .live }
            start = max(start, logs.map(\.baseOffset).min() ?? logStartOffset)
        }
        guard start < logStartOffset else { return }
        ignoredFiles.append(
            "the checkpointed log start offset is \(logStartOffset), but the leader epochs and the "
                + "segments start at offset \(start)")
        logStartOffset = start
    }

    /// Whether the records below the first segment may be in the remote store.
    var mayHaveRemoteHead: Bool { remoteStart != nil || config.tiering?.mode == .tiered }

    /// Records the segments that are missing or shortened.
    ///
    /// Without a manifest, the only evidence is a leader epoch or an index that has no segment
    /// after a clean shutdown, because no deletion can then have been interrupted.
    mutating func findLosses(_ segments: [LogSegment], _ names: [String]) {
        guard let first = segments.first?.baseOffset else { return }
        if let manifest {
            gaps.lost = manifest.lostSegments(among: segments)
        } else if cleanShutdown {
            if let start = epochs.entries.first?.startOffset, start < first {
                gaps.lost.append(.init(base: start, end: first, size: 1))
            }
            let files = names.compactMap { SegmentFileName($0) }
            let logs = Set(files.filter { $0.kind == .log }.map(\.baseOffset))
            for file in files where file.kind == .offsetIndex && file.state == .live {
                guard !logs.contains(file.baseOffset),
                    let next = segments.first(where: { $0.baseOffset > file.baseOffset })
                else { continue }
                gaps.lost.append(.init(base: file.baseOffset, end: next.baseOffset, size: 1))
            }
        }
        let start = mayHaveRemoteHead ? max(logStartOffset, first) : logStartOffset
        gaps.lost.removeAll { $0.end <= start }
    }

    /// Removes the segments that an interrupted swap replaces from the manifest, before they are
    /// deleted. They start at `low`, and reach at least up to `high`.
    mutating func recordSwap(from low: Offset, upTo high: Offset) throws(FileError) {
        guard var updated = manifest else { return }
        var high = high
        if let swap = updated.swap, swap.contains(low) {
            high = max(high, swap.end)
            updated.swap = nil
        }
        updated.segments.removeAll { low <= $0.base && $0.base < high }
        updated.denseFrom = max(updated.denseFrom, high)
        try updated.write(in: directory, fileSystem)
        try fileSystem.syncDirectory(directory)
        manifest = updated
        gaps.denseFrom = updated.denseFrom
    }
}

extension PartitionLog {
    /// Describes the damage that is known without reading the segments.
    package var knownDamage: [String] { damage.findings.map(\.reason) }

    /// The segments that are shortened or are followed by missing ones.
    var losses: [(segment: Offset, reason: String)] {
        segments.indices.dropLast().compactMap { index in
            var order = order(ofSegment: index)
            order.next = max(order.next, logStartOffset)
            let isLost =
                segments[index].size == 0
                ? !order.isComplete : order.gaps.lost.contains { $0.end == order.end }
            guard isLost else { return nil }
            let error = order.missingRecords(after: segments[index].path(.log))
            return (segments[index].baseOffset, "\(error.path): \(error.message)")
        }
    }
}
