import KafkaWire
import LogStorage
import RemoteLog
import Testing

/// Tests where a follower restarts its log, and how it finds the history that it may use.
@Suite struct RebuildPlanTests {
    private static func epochs(_ starts: [(epoch: Int32, offset: Int64)]) -> [EpochStart] {
        starts.map { EpochStart(epoch: LeaderEpoch($0.epoch), startOffset: Offset($0.offset)) }
    }

    /// Returns segments of 10 offsets up to offset 40. Those in `cut` have 5 more that are unused.
    private static func catalog(
        start: Int64 = 0, cut: Set<Int64> = [], epochs: [EpochStart] = epochs([(0, 0)])
    ) -> Catalog {
        let none = 0..<0
        let segments = stride(from: Int64(0), to: 40, by: 10).map { base in
            RemoteSegment(
                key: "\(base)",
                offsets: Offset(base)..<Offset(base + (cut.contains(base) ? 15 : 10)),
                used: Offset(base)..<Offset(base + 10), size: 1, maxTimestamp: 0,
                indexes: .init(
                    offset: none, timestamp: none, producerSnapshot: none, leaderEpoch: none,
                    transaction: none))
        }
        return Catalog(
            topic: "t", topicID: .zero, partition: 0, version: AdoptionScan.version, writtenMs: 0,
            logStartOffset: Offset(start), epochs: epochs, segments: segments)
    }

    /// Returns the log start, the restart offset and the end of the copy.
    private func plan(
        _ catalog: Catalog = catalog(), local: Int64, uploaded: Int64, agreed: Int64 = 40,
        skips: Bool = true
    ) -> [Int64]? {
        let leader = LeaderTiers(
            logStartOffset: .zero, localStartOffset: Offset(local), uploadedEnd: Offset(uploaded),
            epoch: .none)
        return RebuildPlan(catalog, leader: leader, agreedEnd: Offset(agreed), skipsUploaded: skips)
            .map { [$0.logStartOffset, $0.offset, $0.copyEnd].map(\.rawValue) }
    }

    @Test func startsAtASegmentEndThatTheLeaderHasConfirmed() {
        #expect(plan(local: 15, uploaded: 40) == [0, 40, 40])
        #expect(plan(local: 15, uploaded: 35) == [0, 30, 30])
        #expect(plan(local: 15, uploaded: 40, skips: false) == [0, 20, 20])
        #expect(plan(local: 20, uploaded: 40, skips: false) == [0, 20, 20])
        #expect(plan(Self.catalog(start: 12), local: 15, uploaded: 40) == [12, 40, 40])
    }

    @Test func copiesFromTheStoreIfNoSnapshotLiesInTheLeadersLocalLog() {
        #expect(plan(local: 25, uploaded: 25) == [0, 20, 25])
        #expect(plan(local: 25, uploaded: 40, agreed: 28) == [0, 20, 25])
        #expect(plan(Self.catalog(cut: [20, 30]), local: 35, uploaded: 40) == [0, 20, 35])
        #expect(plan(Self.catalog(start: 2, cut: [0]), local: 5, uploaded: 10) == [2, 2, 5])
    }

    @Test func failsIfTheCatalogDoesNotReachTheLeadersLocalLog() {
        #expect(plan(local: 25, uploaded: 40, agreed: 24) == nil)
        #expect(plan(Self.catalog(start: 30), local: 25, uploaded: 30) == nil)
    }

    /// Compares the search with the first offset at which two random histories differ.
    @Test func epochSearchFindsTheCommonPrefix() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<300 {
            let fork = Int.random(in: 0...40, using: &random)
            var ours = [Int32]()
            var theirs = [Int32]()
            var next = Int32(0)
            for offset in 0..<40 {
                let isNew = offset == fork || Int.random(in: 0..<6, using: &random) == 0
                if isNew { next += 2 }
                let parity = Int32(Bool.random(using: &random) ? 1 : 0)
                ours.append(isNew ? next + parity : ours.last ?? 0)
                let other = isNew ? next + 1 - parity : theirs.last ?? 0
                theirs.append(offset < fork ? ours[offset] : other)
            }
            let starts = ours.indices.filter { $0 == 0 || ours[$0] != ours[$0 - 1] }
            let catalog = Self.catalog(epochs: Self.epochs(starts.map { (ours[$0], Int64($0)) }))
            var search = EpochSearch(catalog, below: Offset(40))
            while let wanted = search.next {
                let end = theirs.firstIndex { $0 > wanted.rawValue } ?? 40
                search.leaderReported(
                    end == 0 ? wanted : LeaderEpoch(theirs[end - 1]), endOffset: Offset(Int64(end)))
            }
            #expect(search.end == Offset(Int64(fork)))
        }
    }
}
