import Foundation
import KafkaText
import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

@Suite struct AdoptionScanTests {
    private let bucket = KafkaBucket()
    private let scan: AdoptionScan

    init() {
        scan = AdoptionScan(
            bucket.scheduler.client(), topic: "orders", topicID: KafkaBucket.topicID, partition: 0)
    }

    private func catalog(
        start: Int64 = 0, local: Int64, end: Int64 = 1000, _ epochs: [(Int32, Int64)] = [(0, 0)],
        after base: Catalog? = nil
    ) throws -> Catalog {
        let lineage = Lineage(
            logStartOffset: Offset(start), localStartOffset: Offset(local), endOffset: Offset(end),
            epochs: KafkaBucket.epochs(epochs))
        return try bucket.run { scan.catalog(for: lineage, after: base, then: $0) }
    }

    private func failure(local: Int64, _ epochs: [(Int32, Int64)] = [(0, 0)]) -> String {
        let error = #expect(throws: StoreError.self) { try catalog(local: local, epochs) }
        #expect(error?.kind == (bucket.store.objects.isEmpty ? .notFound : .corrupt))
        return error?.description ?? ""
    }

    private func used(_ catalog: Catalog) -> [Range<Int64>] {
        catalog.segments.map { $0.used.lowerBound.rawValue..<$0.used.upperBound.rawValue }
    }

    @Test func aPartitionWithoutObjectsHasAnEmptyCatalog() throws {
        let empty = try catalog(start: 5, local: 5)
        #expect(empty.segments.isEmpty && empty.endOffset == Offset(5) && bucket.reads.isEmpty)
    }

    /// KAFKA-16890, KAFKA-15479: each offset of overlapping segments counts once.
    @Test func usesEachOffsetOfOverlappingCopiesOnce() throws {
        let history: [(Int32, Int64)] = [(0, 0), (1, 15), (2, 15), (4, 32)]
        for range: Range<Int64> in [0..<10, 10..<20, 10..<20, 12..<18, 14..<30, 25..<40] {
            bucket.add(range, history)
        }
        let found = try catalog(start: 3, local: 35, [(0, 3), (2, 15), (4, 32), (5, 40)])
        #expect(used(found) == [3..<10, 10..<20, 20..<30, 30..<40])
        #expect(found.logStartOffset == Offset(3) && found.abandoned.isEmpty)
        #expect(found.epochs == KafkaBucket.epochs([(0, 3), (2, 15), (4, 32)]))
    }

    /// KAFKA-15241: the records of a leader that lost an unclean election are never used.
    @Test func cutsSegmentsWhereTheyLeaveTheReplicasHistory() throws {
        let history: [(Int32, Int64)] = [(0, 0), (1, 15)]
        let kept = [bucket.add(0..<10), bucket.add(10..<20), bucket.add(15..<25, history)]
        bucket.add(20..<30)
        let found = try catalog(local: 25, history)
        #expect(used(found) == [0..<10, 10..<15, 15..<25])
        #expect(found.segments.map(\.key) == kept.map(\.key))
        let lost = try #require(found.abandoned.first)
        #expect(found.abandoned.count == 1 && lost.epochs == KafkaBucket.epochs([(0, 15)]))
        #expect(lost.segments.map(\.used) == [Offset(15)..<Offset(20), Offset(20)..<Offset(30)])
        #expect(used(try catalog(local: 0, end: 12)) == [0..<10, 10..<12])
    }

    @Test func keepsEveryCopyThatKafkaReads() throws {
        for _ in 0..<5 { bucket.add(0..<10) }
        let read = [0..<10, 8..<30, 25..<40, 28..<50].map { bucket.add($0).key }
        #expect(try catalog(local: 50).segments.map(\.key) == read)
    }

    @Test func prefersACopyThatIsValidToItsEnd() throws {
        bucket.add(0..<20)
        let whole = bucket.add(0..<15)
        bucket.add(0..<30)
        #expect(try catalog(local: 15, [(0, 0), (1, 15)]).segments == [whole])
    }

    /// KAFKA-17062, KAFKA-17428, KAFKA-15802: half-copied and half-deleted segments are not used.
    @Test(arguments: [".log", ".indexes", ".rsm-manifest"])
    func skipsACopyThatLacksAnObject(_ suffix: String) throws {
        let first = bucket.add(0..<10)
        let broken = bucket.add(10..<30)
        bucket.store.objects[broken.key + suffix] = nil
        let cause = "the object \(broken.key)\(suffix) is missing"
        #expect(failure(local: 20) == "offsets 10 to 19 cannot be adopted: \(cause)")
        let retry = bucket.add(10..<20)
        bucket.store.objects[KafkaBucket.folder + "notes.txt"] = [1]
        #expect(try catalog(local: 20).segments == [first, retry])
    }

    @Test func namesTheCauseOfAGap() throws {
        #expect(failure(local: 9).hasSuffix("has no complete segment under \(KafkaBucket.folder)"))
        bucket.add(0..<10)
        bucket.add(20..<30)
        #expect(failure(local: 30).hasPrefix("offsets 10 to 19 cannot be adopted: no segment"))
        #expect(used(try catalog(local: 10)) == [0..<10])
        let middle = bucket.add(10..<20)
        #expect(failure(local: 30, [(0, 0), (1, 10)]).contains("epochs of \(middle.manifestKey)"))
        bucket.store.objects[middle.logKey] = [1]
        #expect(failure(local: 30).hasSuffix("\(middle.logKey) has 1 bytes instead of 3"))
        bucket.store.objects[middle.indexesKey] = nil
        bucket.store.objects[middle.key + ".index"] = []
        #expect(failure(local: 30).contains("before October 2023"))
    }

    @Test func rejectsAManifestUnderAnotherKey() throws {
        let first = bucket.add(0..<10)
        let second = bucket.add(10..<20)
        bucket.store.objects[second.manifestKey] = bucket.store.objects[first.manifestKey]
        #expect(failure(local: 20).hasSuffix("describes another segment"))
    }

    /// KAFKA-15351: the leader expired segments of which this replica has not learned.
    @Test func startsAfterExpiredSegments() throws {
        bucket.store.objects[bucket.add(10..<20).logKey] = nil
        bucket.add(20..<30)
        let found = try catalog(local: 30)
        #expect(found.logStartOffset == Offset(20) && used(found) == [20..<30])
        // Records that are still local are kept.
        #expect(try catalog(local: 15).logStartOffset == Offset(15))
        #expect(try catalog(local: 0).endOffset == .zero)
        #expect(try catalog(local: 0).abandoned.flatMap(\.segments) == found.segments)
    }

    @Test func doesNotTakeAnUnreadableSegmentForAnExpiredOne() throws {
        try bucket.set("encryption", to: ["aad": "AA=="], in: bucket.add(0..<10))
        bucket.add(10..<20)
        #expect(failure(local: 20).contains("the segment is encrypted"))
    }

    @Test func neverAdoptsMartletsSegments() throws {
        bucket.add(0..<10, byMartlet: true)
        #expect(try catalog(local: 0).segments.isEmpty && bucket.reads.isEmpty)
        bucket.add(10..<20)
        #expect(failure(local: 20).hasSuffix("but no catalog lists it"))
    }

    @Test func continuesACatalogAndReadsEachManifestOnce() throws {
        for start in Int64(0)..<40 { bucket.add(start..<start + 1) }
        let base = try catalog(local: 40)
        bucket.add(38..<50)
        #expect(used(try catalog(local: 50)).suffix(2) == [37..<38, 38..<50])
        let longer = try catalog(start: 38, local: 50, after: base)
        #expect(used(longer) == [38..<39, 39..<40, 40..<50] && longer.logStartOffset == Offset(38))
        #expect(bucket.reads.count == 41)
    }

    @Test func reportsAnOutageInsteadOfAGap() throws {
        for start in Int64(0)..<40 { bucket.add(start..<start + 1) }
        bucket.readFailure = StoreError(.unavailable, "503")
        #expect(throws: StoreError(.unavailable, "503")) { try catalog(local: 0) }
        #expect(bucket.reads.count == 16)
    }

    @Test func takesTheHistoryFromTheStoreForAnEmptyFollower() throws {
        let history: [(Int32, Int64)] = [(0, 0), (2, 15)]
        for range: Range<Int64> in [0..<10, 10..<20, 20..<30] { bucket.add(range) }
        bucket.add(15..<28, history)
        bucket.add(15..<40, [(0, 0), (3, 15)])
        func catalog(before offset: Int64) throws -> Catalog {
            try bucket.run {
                scan.catalog(
                    from: Offset(2), before: Offset(offset), epoch: LeaderEpoch(2), then: $0)
            }
        }
        let found = try catalog(before: 25)
        #expect(used(found) == [2..<10, 10..<15, 15..<25])
        #expect(found.epochs == KafkaBucket.epochs([(0, 2), (2, 15)]))
        #expect(throws: StoreError.self) { try catalog(before: 35) }
    }

    /// Leaders with diverging logs upload segments that end at random offsets.
    @Test(arguments: UInt64(1)...20)
    func everyUsedOffsetHasTheReplicasEpoch(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var log: [Int32] = []
        var uploaded: [String: [Int32]] = [:]
        var history: [(Int32, Int64)] = []
        for epoch in Int32(0)..<6 {
            log.removeLast(Int.random(in: 0...min(8, log.count), using: &random))
            var start = max(0, log.count - Int.random(in: 0...5, using: &random))
            history = history.filter { $0.1 < log.count } + [(epoch, Int64(log.count))]
            log += [Int32](repeating: epoch, count: Int.random(in: 1...12, using: &random))
            while start < log.count {
                let end = min(log.count, start + Int.random(in: 1...7, using: &random))
                uploaded[bucket.add(Int64(start)..<Int64(end), history).key] = log
                start = end
            }
        }
        let found = try catalog(local: Int64(log.count), end: Int64(log.count), history)
        let epochs = zip(found.segments, used(found)).flatMap { segment, range in
            range.map { uploaded[segment.key]?[Int($0)] ?? -1 }
        }
        #expect(epochs == log)
    }
}
