import KafkaRecords
package import KafkaWire

/// The steps of a `SegmentRepair` that need the log's lock.
extension PartitionLog {
    /// Returns a check of the batches that were read at `offset`, which blocks and needs no lock.
    /// Its result is an offset of the damaged segment and the reason, or `nil`.
    package func verification(of slice: FileSlice, at offset: Offset)
        -> @Sendable () -> (Offset, String)?
    {
        // A read in a gap returns the batches of a later segment.
        let first = segmentIndex(of: offset)
        let segment = segments[first...].first { $0.log === slice.file } ?? segments[first]
        let base = segment.baseOffset
        let path = segment.path(.log)
        let epochs = epochs.cache
        return {
            let bytes: [UInt8]
            do throws(FileError) { bytes = try slice.bytes() } catch { return (base, "\(error)") }
            var used = 0
            var next = offset
            while let header = VerifiedBatch(bytes, at: used)?.header, epochs.matches(header),
                (used == 0 ? header.lastOffset : header.baseOffset) >= next
            {
                used += header.sizeInBytes
                next = header.nextOffset
            }
            if used == slice.count { return nil }
            return (base, "\(path): the batch at position \(slice.position + used) is invalid")
        }
    }

    /// Plans the repair of a finding. Returns `nil`, and drops it, if its records were deleted.
    ///
    /// - Parameter isWide: whether to fetch the whole compacted part of the log.
    package func planRepair(of segment: Offset, isWide: Bool = false) throws(FileError)
        -> SegmentRepair?
    {
        guard failure == nil else { return nil }
        let index = segmentIndex(of: segment)
        guard damage[segment] != nil, segments[index].baseOffset == segment,
            order(ofSegment: index).end > max(segment, logStartOffset)
        else {
            try dismissDamage(of: segment)
            return nil
        }
        return try SegmentRepair(segment: index, of: self, isWide: isWide)
    }

    /// Returns whether no truncation, deletion, move or other repair has affected `repair`.
    package func isCurrent(_ repair: SegmentRepair) -> Bool {
        failure == nil && repair.truncationCount == truncationCount
            && logStartOffset <= repair.offsets.lowerBound
            && segments[segmentIndex(of: repair.replaced[0].baseOffset)...]
                .starts(with: repair.replaced, by: ===)
    }

    /// Returns whether neither an append nor the journal's replay can write below `end`.
    func isSealed(upTo end: Offset) -> Bool {
        guard let stored = manifest.stored else { return false }
        return end <= syncedClosedEnd && end <= stored.journal?.firstSegment ?? end
    }

    /// Applies the verification of a current repair. Returns `false`, and drops the finding, if the
    /// segment is intact. Otherwise reads of the damaged ranges fail from now on.
    package func confirm(_ repair: SegmentRepair) throws(FileError) -> Bool {
        precondition(repair.isVerified, "the segment has not been read to its end")
        let segment = repair.original.baseOffset
        let isIntact = repair.survey.holes.isEmpty && !repair.survey.hasWrongEpochs
        if isIntact, damage[segment]?.rewrites != true {
            try dismissDamage(of: segment)
            return false
        }
        damage.confirm(segment, ranges: repair.ranges)
        return true
    }

    /// Stores the finding of a confirmed repair, and closes its segments. The caller then flushes
    /// the log and, unless the repair `isSealed`, plans it again. No flush may be running.
    package func prepare(_ repair: SegmentRepair) throws(FileError) {
        _ = try fileSystem.open(
            LogDamage.marker(repair.original.baseOffset, in: directory), .create)
        unsynced.namesChanged()
        guard repair.isSealed else {
            // A flush fails if the file is missing.
            _ = try fileSystem.open(repair.original.path(.log), .create)
            if repair.replaced.last === active { try rollSegment(at: logEndOffset, now: now) }
            return updateUnsyncedManifest()
        }
        // Only the lock keeps this from recreating the directory of a deleted log.
        try fileSystem.createDirectory(repair.output.directory)
    }

    /// Replaces segments with those of a complete and current repair. Returns the directory that
    /// keeps the damaged file if a loss was accepted. An error fails the log.
    ///
    /// No flush or move may be running. The checkpointed recovery point must have passed the
    /// segments, because recovery ends the log at a gap above it.
    package func install(_ repair: SegmentRepair) throws(FileError) -> SetAside? {
        precondition(isCurrent(repair) && repair.isSealed, "the repair is out of date")
        precondition(repair.isComplete, "the new segments are incomplete")
        do throws(FileError) {
            for segment in repair.replaced { segment.closeFiles() }
            try adopt(repair)
            let commit = RepairCommit(directory: directory, fileSystem: fileSystem)
            let contents = storable(currentManifest)
            try commit.write(contents, staging: repair.output.directory, replacing: repair.replaced)
            var aside = SetAsideFiles(directory: directory, fileSystem: fileSystem)
            if let lost = repair.lost.first {
                try aside.take(repair.original, behind: lost.lowerBound)
                try aside.sync()
            }
            try commit.complete(contents)
            manifest.written(contents)
            updateUnsyncedManifest()
            for segment in repair.replaced { try dismissDamage(of: segment.baseOffset) }
            try repair.discard()
            return aside.result
        } catch {
            markFailed(error)
            throw error
        }
    }

    private func adopt(_ repair: SegmentRepair) throws(FileError) {
        let output = repair.output
        let base = repair.replaced[0].baseOffset
        for segment in output.segments {
            segment.moved(to: directory)
            segment.revision = tier.nextRevision()
        }
        let first = segmentIndex(of: base)
        segments = SegmentList(
            Array(segments[..<first]) + output.segments
                + Array(segments[(first + repair.replaced.count)...]))
        if output.hasSnapshot { snapshots.adopt(output.segments[0].baseOffset) }
        manifest.repaired(base..<repair.offsets.upperBound, denseFrom: output.denseFrom)
        if let gapLimit, gapLimit < output.denseFrom { try setGapLimit(output.denseFrom) }
        if repair.survey.hasWrongEpochs
            || output.epochs.contains(where: {
                ![.none, $0.epoch].contains(epoch(of: $0.startOffset))
            })
        {
            let hasEmptyEpoch = epochHistory.last?.startOffset == logEndOffset
            epochs.correct(repair.offsets, to: output.epochs)
            // A wrong last epoch would otherwise remain, without records.
            if !hasEmptyEpoch { epochs.truncate(fromEnd: logEndOffset) }
            epochs.truncate(fromStart: logStartOffset)
        }
        damage.countRepair()
    }
}
