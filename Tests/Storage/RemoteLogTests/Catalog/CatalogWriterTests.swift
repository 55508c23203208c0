import KafkaWire
import LogStorage
import RemoteLog
import Testing

/// Interleaves the requests of two leaders and a reader (ADR 44).
@Suite struct CatalogWriterTests {
    private typealias Samples = CatalogSamples

    /// A leader whose log has the offsets 0 to 999.
    private struct Leader {
        let process: CatalogProcess
        let writer: CatalogWriter

        init(_ store: MemoryStore, epoch: Int32, brokerEpoch: Int64 = 0) {
            process = CatalogProcess(store)
            writer = CatalogWriter(
                process.loader,
                id: WriterID(generation: 0, epoch: LeaderEpoch(epoch), brokerEpoch: brokerEpoch),
                claim: Claim(topic: "t", topicID: Samples.topicID, metadataOffset: .zero),
                pageSize: 2)
        }

        func open() throws {
            let stored = try process.run { writer.open(known: nil, then: $0) }
            writer.start(from: stored ?? Samples.catalog([]))
        }

        /// Uploads `count` segments, and commits them.
        @discardableResult
        func commit(adding count: Int = 0, start: Int64 = 0) throws -> CatalogWriter.Commit {
            let log = Samples.log(start: start, end: 1000)
            var draft = CatalogDraft(try #require(writer.latest), for: log, nowMs: 0)
            for _ in 0..<count {
                let end = draft.endOffset.rawValue
                let segment = Samples.segment(end..<end + 10, id: UInt64(writer.id.epoch.rawValue))
                for key in segment.objectKeys { process.store.objects[key] = [] }
                draft.append(segment)
            }
            return try process.run { writer.commit(draft, isBackup: false, then: $0) }
        }

        func sweep() throws -> [String] { try process.run { writer.sweep(then: $0) }.orphans }
    }

    private let store = MemoryStore()

    private func established(epoch: Int32 = 1, segments: Int = 1) throws -> Leader {
        let leader = Leader(store, epoch: epoch)
        try leader.open()
        try leader.commit(adding: segments)
        return leader
    }

    /// The old leader's commit has three requests: a page, the catalog and a listing.
    @Test(arguments: 0...3)
    func eitherTheOldLeaderIsFencedOrTheNewOneHasItsSegments(claimBefore step: Int) throws {
        let old = try established()
        let new = Leader(store, epoch: 2)
        var requests = 0
        old.process.intercept = { _ in
            if requests == step { try new.open() }
            requests += 1
            return nil
        }
        let commit = try? old.commit(adding: 1)
        if step == requests { try new.open() }
        #expect(requests == 3 && (commit == nil) == (step < 3))
        #expect(old.writer.isFenced == (step < 3))
        try new.commit()
        let expected = Offset(step < 2 ? 10 : 20)
        #expect(try CatalogProcess(store).confirmed()?.endOffset == expected)
    }

    @Test func pinsAreCheckedWithoutReadingKnownPages() throws {
        let leader = try established(segments: 10)
        let pinned = try #require(leader.writer.latest)
        try leader.commit(adding: 3, start: 30)
        func check(_ keys: [String]) throws -> (pinned: Set<String>, reads: Int) {
            let reader = CatalogProcess(store)
            let found = try reader.run {
                reader.loader.keys(
                    among: keys, pinnedBy: [pinned.version], known: leader.writer.latest, then: $0)
            }
            return (found, reader.requests.count)
        }
        // The pinned catalog and its expired page are read.
        #expect(try check(Array(store.objects.keys)) == (pinned.referencedKeys, 2))
        let catalogs = store.objects.keys.filter { $0.contains("/catalog-") }
        #expect(try check(catalogs) == ([Samples.layout.catalogKey(pinned.version)], 0))
    }

    @Test func unreferencedKeysExcludeAbandonedSegments() {
        let branch = CatalogBranch(
            sinceMs: 0, epochs: [], segments: Samples.segments(0..<30, id: 2))
        let sample = Samples.catalog(Samples.segments(0..<30), abandoned: [branch])
        let catalog = CatalogEncoding(sample, pageSize: 2).catalog
        let stem = catalog.segments[0].key
        let others = Samples.segment(0..<10, id: 3).objectKeys + [stem, stem + ".tmp"]
        #expect(catalog.unreferencedKeys(among: others + catalog.referencedKeys) == others)
    }

    @Test func restartedProcessFencesItsPredecessorInTheSameEpoch() throws {
        let old = try established()
        try Leader(store, epoch: 1, brokerEpoch: 5).open()
        #expect(throws: StoreError.self) { try old.commit(adding: 1) }
        #expect(throws: StoreError.self) { try Leader(store, epoch: 0).open() }
    }

    @Test func readerDoesNotConfirmACatalogThatTheNextLeaderMissed() throws {
        let old = try established()
        let new = Leader(store, epoch: 2)
        try new.open()
        #expect(throws: StoreError.self) { try old.commit(adding: 1) }
        let reader = CatalogProcess(store)
        #expect(try reader.newest()?.endOffset == Offset(20))
        #expect(try reader.confirmed() == nil)
        try new.commit()
        #expect(try reader.confirmed()?.endOffset == Offset(10))
    }

    @Test func claimDoesNotConfirmACatalogFromAnotherStore() throws {
        let leader = try established()
        let mounted = store.objects
        try leader.commit(adding: 1)
        let reader = CatalogProcess(store)
        var listings = 0
        reader.intercept = { request in
            if case .list = request { listings += 1 }
            if listings == 2 { store.objects = mounted }
            return nil
        }
        #expect(try reader.confirmed() == nil)
        #expect(try reader.confirmed()?.endOffset == Offset(10))
    }

    @Test func catalogThatLandsAfterItsTimeoutIsContainedInTheNext() throws {
        let leader = try established(segments: 2)
        var late: StoreRequest?
        leader.process.intercept = { request in
            late = request
            return StoreError(.unavailable, "timed out")
        }
        #expect(throws: StoreError.self) { try leader.commit(adding: 1, start: 10) }
        _ = store.perform(try #require(late))
        #expect(try CatalogProcess(store).confirmed()?.endOffset == Offset(30))
        leader.process.intercept = { _ in nil }
        let commit = try leader.commit(start: 10)
        #expect(commit.found.catalog?.segments.usedNumbers == [10..<20, 20..<30])
        #expect(commit.dropped.usedNumbers == [0..<10])
    }

    @Test func failedPageIsWrittenAgainUnderANewKey() throws {
        let leader = try established()
        leader.process.intercept = { _ in StoreError(.unavailable, "timed out") }
        #expect(throws: StoreError.self) { try leader.commit(adding: 1) }
        leader.process.intercept = { _ in nil }
        try leader.commit()
        #expect(try CatalogProcess(store).confirmed()?.segments.count == 2)
        let keys = leader.process.requests.compactMap { request -> String? in
            if case .put(let key, _) = request { key } else { nil }
        }
        #expect(Set(keys).count == keys.count)
    }

    @Test func sweepLeavesExactlyTheCatalogsObjectsAndUnknownOnes() throws {
        let old = try established(segments: 5)
        try old.commit(adding: 2, start: 30)
        let foreign = [Samples.layout.catalogsPrefix + "a", Samples.segment(0..<1).key + ".bak"]
        for key in foreign + [Samples.segment(70..<80, id: 9).logKey] { store.objects[key] = [] }
        let new = try established(epoch: 2)
        _ = store.perform(.delete(try new.sweep()))
        let catalog = try #require(try CatalogProcess(store).confirmed())
        #expect(catalog.segments.count == 5)
        let others = foreign + [Samples.layout.claimKey(new.writer.id)]
        #expect(Set(store.objects.keys) == catalog.referencedKeys.union(others))
    }

    @Test(arguments: 0...1) func deposedLeaderDoesNotSweepItsSuccessor(step: Int) throws {
        let old = try established()
        var requests = 0
        old.process.intercept = { _ in
            if requests == step { _ = try established(epoch: 2) }
            requests += 1
            return nil
        }
        #expect(throws: StoreError.self) { try old.sweep() }
    }

    @Test func doesNotWriteACatalogThatCannotBeRead() throws {
        let leader = Leader(store, epoch: 1)
        try leader.open()
        var invalid = Samples.segment(0..<10)
        invalid.size = -1
        leader.writer.start(from: Samples.catalog([invalid]))
        #expect(throws: StoreError.self) { try leader.commit() }
        #expect(try CatalogProcess(store).newest() == nil)
    }

    @Test(arguments: [false, true]) func doesNotWriteACatalogWithAHole(replaces: Bool) throws {
        let leader = try established()
        let before = store.objects
        var draft = CatalogDraft(
            try #require(leader.writer.latest), for: Samples.log(end: 1000), nowMs: 0)
        let later = Samples.segment(20..<30)
        if replaces {
            draft.replaceSegments(with: draft.segments + [later])
        } else {
            draft.append(later)
        }
        let error = #expect(throws: StoreError.self) {
            try leader.process.run { leader.writer.commit(draft, isBackup: false, then: $0) }
        }
        #expect(error?.description.contains("at offset 10") == true && store.objects == before)
    }

    @Test func writerStopsOnceItsTopicIsDeleted() throws {
        let leader = try established()
        store.objects = [:]
        #expect(throws: StoreError.self) { try leader.commit() }
        #expect(leader.writer.isFenced)
    }

    @Test func readerListsAgainIfItsCatalogIsDeleted() throws {
        let leader = try established()
        let reader = CatalogProcess(store)
        reader.intercept = { [unowned reader] _ in
            guard reader.requests.count == 2 else { return nil }
            _ = store.perform(.delete(try leader.commit(adding: 1).superseded))
            return nil
        }
        #expect(try reader.confirmed()?.endOffset == Offset(20))
    }
}
