import KafkaWire
import Testing

@testable import LogStorage

/// Tests the evidence for a log's start offset and gaps, and logs that lack it.
@Suite struct LogManifestTests {
    /// A sample of format version 0, which every later version must read.
    private static let sample = """
        0
        6
        start 7
        dense 40
        segment 0 20 310
        segment 20 40 455
        swap 0 40 498
        crc32c 2504660814

        """
    private static let path = "\(TestLog.directory)/\(LogManifest.name.text)"

    @Test func readsTheSampleAndNoOtherValuesAfterAFlippedBit() throws {
        let bytes = Array(Self.sample.utf8)
        let manifest = try LogManifest.parse(bytes, path: "")
        #expect(manifest.logStartOffset == Offset(7) && manifest.denseFrom == Offset(40))
        #expect(manifest.segments.map(\.size) == [310, 455] && manifest.bytes == bytes)
        for bit in 0..<bytes.count * 8 {
            var changed = bytes
            changed[bit / 8] ^= 1 << UInt8(bit % 8)
            #expect((try? LogManifest.parse(changed, path: "")) ?? manifest == manifest)
        }
    }

    @Test(arguments: [false, true], [false, true])
    func missingOldestSegmentsDoNotRaiseTheStart(clean: Bool, compacted: Bool) throws {
        let closed = try ClosedLog(compacted: compacted)
        let first = try closed.file(0).readBytes(at: 0, count: 999)
        try closed.remove(0)
        let log = try closed.open(clean: clean)
        #expect(log.logStartOffset == .zero && !log.hasRemoteHead && log.knownDamage.count == 1)
        #expect(try closed.firstError(in: log) == 0)
        try log.close()

        try closed.overwrite(0, at: 0, with: first)
        #expect(try closed.open().texts() == closed.records)
    }

    @Test(arguments: [9, 1000] as [Int64]) func wrongCheckpointDoesNotRaiseTheStart(start: Int64)
        throws
    {
        let closed = try ClosedLog()
        try TestLog.write(.logStartOffset, Offset(start), closed.files)
        let log = try closed.open()
        #expect(try log.texts() == closed.records && log.ignoredFiles.count == 1)
    }

    @Test func corruptManifestIsReportedAndRewritten() throws {
        let closed = try ClosedLog(compacted: true)
        try closed.files.open(Self.path, .readWrite).truncate(to: 0)
        let log = try closed.open()
        #expect(try log.texts() == closed.records && log.ignoredFiles.count == 1)
        try log.close()
        #expect(try closed.open().ignoredFiles == [])
    }

    @Test(arguments: [false, true]) func gapsStayValidWithoutCompaction(hasManifest: Bool) throws {
        var closed = try ClosedLog(compacted: true)
        closed.config.compact = false
        try closed.files.remove(GapLimit.path(in: TestLog.directory))
        if !hasManifest { try LogManifest.remove(in: TestLog.directory, closed.files) }
        #expect(try closed.open().texts() == closed.records)
    }

    @Test(arguments: [2, LogManifest.maxDifferences, LogManifest.maxDifferences + 1])
    func combinesTwoDamagedCopies(flips: Int) throws {
        let files = try ClosedLog().files
        for (side, name) in [LogManifest.name, LogManifest.copyName].enumerated() {
            var bytes = Array(Self.sample.utf8)
            for flip in stride(from: side, to: flips, by: 2) { bytes[10 + flip * 7] ^= 1 }
            try files.replaceFile("\(TestLog.directory)/\(name.text)", with: bytes)
        }
        let (manifest, skipped) = try LogManifest.read(in: TestLog.directory, files)
        let expected = flips > LogManifest.maxDifferences ? nil : Array(Self.sample.utf8)
        #expect(manifest?.bytes == expected && skipped.count == 2)
    }

    @Test func missingSegmentThatWasTheOnlyOneIsNotCompaction() throws {
        let closed = try ClosedLog(compacted: true)
        try LogManifest(denseFrom: Offset(24)).write(in: TestLog.directory, closed.files)
        try closed.remove(0)
        #expect(try closed.firstError(in: closed.open()) == 0)
    }

    @Test func copyStandsInForAMissingManifest() throws {
        let closed = try ClosedLog(compacted: true)
        try closed.files.remove(Self.path)
        try closed.remove(1)
        #expect(try closed.firstError(in: closed.open()) == 4)
    }

    @Test func replicatedGapDoesNotExplainAnEarlierLoss() throws {
        let closed = try ClosedLog()
        try closed.remove(1)
        let log = try closed.open()
        var batch = try testBatch([TestRecord("k", "v")])
        batch[7] = 30
        _ = try unsafe log.appendReplicated(batch.span.bytes)
        #expect(try closed.firstError(in: log) == 4)
    }

    @Test func logWithoutManifestIsAcceptedAndThenProtected() throws {
        let closed = try ClosedLog()
        try LogManifest.remove(in: TestLog.directory, closed.files)
        try closed.remove(0)
        try TestLog.write(.logStartOffset, Offset(5), closed.files)
        try closed.writeEpochs(["1 5"])
        let log = try closed.open()
        #expect(log.logStartOffset == Offset(5) && log.knownDamage == [])
        try log.close()
        try closed.remove(2)
        #expect(try closed.firstError(in: closed.open(), from: 5) == 8)
    }

    @Test(arguments: [0, 2]) func orphanedIndexRevealsALossWithoutManifest(segment: Int) throws {
        let closed = try ClosedLog()
        try LogManifest.remove(in: TestLog.directory, closed.files)
        try closed.remove(segment, [.log])
        try closed.open().close()
        #expect(try closed.firstError(in: closed.open()) == closed.bases[segment])
    }

    /// A cleanup of old files also removes the manifest.
    @Test func leaderEpochRevealsALossWithoutManifest() throws {
        let closed = try ClosedLog()
        try LogManifest.remove(in: TestLog.directory, closed.files)
        try closed.remove(0)
        #expect(try closed.firstError(in: closed.open()) == 0)
    }

    @Test func segmentThatWasActiveMustExistBeforeALaterOne() throws {
        let closed = try ClosedLog()
        try closed.open().append(testBatch([TestRecord("k", "v")]))
        try closed.remove(5)
        #expect(try closed.open(clean: false).knownDamage.count == 1)
    }

    @Test func errorNamesTheMissingFile() throws {
        let closed = try ClosedLog()
        try closed.remove(1)
        #expect(try closed.open().knownDamage.map { $0.hasPrefix(TestLog.path(4, .log)) } == [true])
    }

    @Test func retentionNeedsNoFreeSpace() throws {
        var closed = try ClosedLog()
        closed.config.retentionMs = 0
        let log = try closed.open()
        closed.files.fail(.init(operation: "write", suffix: ".tmp", code: 28, isPermanent: true))
        #expect(try log.applyRetention(now: 3500, highWatermark: Offset(24)).reasons == [.time])
        let found = try TestLog.open(closed.files.afterPowerCut())
        #expect(found.logStartOffset == Offset(4) && found.knownDamage == [])
    }

    @Test func unconfirmedStartBeyondTheEndSetsTheLogAside() throws {
        let closed = try ClosedLog()
        try LogManifest.remove(in: TestLog.directory, closed.files)
        try TestLog.write(.logStartOffset, Offset(1000), closed.files)
        #expect(try closed.open(clean: false).setAside?.bytes == 24 * ClosedLog.batchBytes)
    }

    @Test(arguments: [9, 1000] as [Int64], [false, true])
    func startThatTheEpochsContradictDeletesNothing(start: Int64, isTiered: Bool) throws {
        var closed = try ClosedLog()
        try LogManifest.remove(in: TestLog.directory, closed.files)
        if isTiered {
            closed.config.tiering = TieringConfig()
            try RemoteStartFile.Change(directory: TestLog.directory, start: Offset(start))
                .apply(closed.files)
        } else {
            try TestLog.write(.logStartOffset, Offset(start), closed.files)
        }
        let log = try closed.open()
        _ = try log.applyRetention(now: 0, highWatermark: log.logEndOffset)
        #expect(try log.texts() == closed.records && log.ignoredFiles.count == 1)
    }
}
