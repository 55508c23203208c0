import KafkaWire
import LogStorage
import RemoteLog
import Testing

/// Tests how a catalog is aligned with a replica's log.
@Suite struct CatalogDraftTests {
    private typealias Samples = CatalogSamples

    /// Offsets 0 to 49, all of epoch 0.
    private let first = Samples.catalog(Samples.segments(0..<50))

    private func catalog(_ draft: CatalogDraft) -> Catalog {
        draft.catalog(version: first.version, writtenMs: 0, isBackup: false)
    }

    /// Returns the catalog of an unclean leader that diverged at offset 25 and uploaded up to 60.
    private func afterUncleanElection() -> Catalog {
        let log = Samples.log(end: 60, epochs: [0: 0, 1: 25])
        var draft = CatalogDraft(first, for: log, nowMs: 5)
        draft.append(Samples.segment(20..<60, id: 2))
        return catalog(draft)
    }

    @Test func cleanLeaderContinuesInsideItsOwnSegment() {
        var draft = CatalogDraft(first, for: Samples.log(end: 70, epochs: [0: 0, 1: 55]), nowMs: 0)
        #expect(!draft.isChanged && draft.aligned === first && draft.cut == nil)
        draft.append(Samples.segment(44..<66, id: 2))
        #expect(draft.segments.usedNumbers.suffix(2) == [40..<50, 50..<66])
        #expect(catalog(draft).epochs == Samples.epochs([0: 0, 1: 55]))
    }

    /// KAFKA-15241.
    @Test func uncleanLeaderAbandonsTheOldLeadersRecords() {
        let log = Samples.log(end: 60, epochs: [0: 0, 1: 25])
        #expect(CatalogDraft(first, for: log, nowMs: 0).cut == Samples.offsets(25..<50))
        let catalog = afterUncleanElection()
        #expect(catalog.segments.usedNumbers == [0..<10, 10..<20, 20..<25, 25..<60])
        #expect(catalog.abandoned.map(\.segments.usedNumbers) == [[25..<30, 30..<40, 40..<50]])
        #expect(!CatalogDraft(catalog, for: log, nowMs: 9).isChanged)
    }

    @Test func emptyLeaderKeepsEverything() {
        let draft = CatalogDraft(first, for: Samples.log(end: 0, epochs: [:]), nowMs: 0)
        #expect(draft.segments.isEmpty && draft.abandoned.map(\.segments) == [first.segments])
    }

    @Test func laterUncleanLeaderRevivesItsHead() {
        let log = Samples.log(local: 45, end: 55, epochs: [0: 0, 2: 55])
        let draft = CatalogDraft(afterUncleanElection(), for: log, nowMs: 9)
        #expect(draft.segments == first.segments && draft.logStartOffset == .zero)
        #expect(draft.abandoned.map(\.segments.usedNumbers) == [[25..<60]])
        #expect(draft.discarded == nil && draft.gap == nil)
    }

    @Test func raisesTheStartIfItsHeadHasExpired() {
        let unclean = Samples.log(end: 60, epochs: [0: 0, 1: 25])
        var expired = CatalogDraft(afterUncleanElection(), for: unclean, nowMs: 9)
        expired.dropAbandoned { _, sinceMs in sinceMs == 5 }
        let draft = CatalogDraft(catalog(expired), for: Samples.log(local: 45, end: 55), nowMs: 9)
        #expect(draft.discarded == Samples.offsets(0..<45) && draft.gap == nil)
        #expect(draft.logStartOffset == Offset(45) && draft.segments.isEmpty)
    }

    @Test func lostCatalogIsAGapAndDropsNothing() {
        let draft = CatalogDraft(first, for: Samples.log(local: 70, end: 90), nowMs: 0)
        #expect(draft.gap == Samples.offsets(50..<70) && !draft.isChanged)
    }

    /// KAFKA-15351 and KAFKA-15352: the new leader's log start is older than the catalog's.
    @Test(arguments: [30, 50] as [Int64]) func adoptsTheCatalogsStart(start: Int64) {
        let segments = Samples.segments(start..<50)
        let expired = Samples.catalog(segments, start: start, epochs: [0: start])
        let draft = CatalogDraft(expired, for: Samples.log(local: 50, end: 60), nowMs: 0)
        #expect(draft.logStartOffset == Offset(start) && draft.segments == segments)
        #expect(draft.discarded == nil && draft.gap == nil)
    }

    @Test func ignoresTheStartOfAnotherHistory() {
        let other = Samples.catalog(Samples.segments(30..<50), epochs: [0: 30])
        let draft = CatalogDraft(other, for: Samples.log(end: 60, epochs: [0: 0, 1: 10]), nowMs: 0)
        #expect(draft.logStartOffset == .zero && draft.segments.isEmpty)
        #expect(draft.cut == Samples.offsets(30..<50))
    }

    /// KAFKA-16890, KAFKA-16511 and KAFKA-15479: no segment of any epoch outlives the log start.
    @Test func dropsEverythingBelowTheLogStart() {
        let log = Samples.log(start: 42, end: 60, epochs: [1: 42])
        let draft = CatalogDraft(afterUncleanElection(), for: log, nowMs: 0)
        #expect(draft.segments.usedNumbers == [25..<60])
        #expect(draft.abandoned.map(\.segments.usedNumbers) == [[40..<50]])
        let later = Samples.log(start: 60, end: 60, epochs: [1: 60])
        let empty = CatalogDraft(catalog(draft), for: later, nowMs: 0)
        #expect(empty.segments.isEmpty && empty.abandoned.isEmpty && empty.cut == nil)
    }

    @Test func replicaThatMissedTheRemovalRaisesItsStart() {
        var removal = CatalogDraft(first, for: Samples.log(start: 20, end: 55), nowMs: 0)
        removal.removeAll()
        let log = Samples.log(start: 20, local: 40, end: 55)
        #expect(
            CatalogDraft(catalog(removal), for: log, nowMs: 0).discarded?.upperBound == Offset(40))
    }

    @Test func backupSurvivesALeaderThatCopiedACompactedLog() {
        let backup = Samples.catalog(Samples.segments(0..<50), isBackup: true)
        let draft = CatalogDraft(backup, for: Samples.log(end: 80, epochs: [2: 60]), nowMs: 0)
        #expect(!draft.isChanged && draft.cut == nil)
    }

    @Test func backupSurvivesALeaderThatSawAnEpochStartLate() {
        let segments = Samples.segments(0..<50)
        let backup = Samples.catalog(segments, epochs: [0: 0, 2: 20], isBackup: true)
        let log = Samples.log(end: 80, epochs: [0: 0, 2: 60])
        #expect(CatalogDraft(backup, for: log, nowMs: 0).cut == nil)
    }

    @Test func cutBackupMustBeReplaced() {
        var segments = Samples.segments(0..<50)
        for index in segments.indices { segments[index].fingerprint = 1 }
        let backup = Samples.catalog(segments, isBackup: true)
        let draft = CatalogDraft(backup, for: Samples.log(end: 20), nowMs: 0)
        #expect(draft.segments.map(\.fingerprint) == [1, nil])
    }
}
