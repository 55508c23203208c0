import Foundation
import Iceberg
import KafkaWire
import TableTestSupport
import Testing

@testable import IcebergOperations

@Suite struct CompactionTests {
    /// `TABLE_COMMITS=5000` runs this with the default cap on snapshots, and prints its figures.
    @Test func filesAndSnapshotsStayBounded() throws {
        let long = ProcessInfo.processInfo.environment["TABLE_COMMITS"].flatMap { Int($0) }
        let properties = long == nil ? KeyedTable.eager : ["martlet.files.delete-delay-ms": "20000"]
        let t = try KeyedTable(
            properties.merging(["write.metadata.previous-versions-max": "5"]) { $1 })
        var generator = SplitMix64(seed: 3)
        var start = clock()
        for commit in 1...(long ?? 40) {
            try t.upsert(
                (0..<4).map { _ in Int64.random(in: 0..<Int64(long ?? 40), using: &generator) })
            // Commits interleave with the steps of a compaction.
            t.catalog.now += 100
            for _ in 0..<3 { try t.step() }
            guard commit % 500 == 0 else { continue }
            let totals = t.table.metadata.currentSnapshot?.summary ?? [:]
            print(
                commit, "\((clock() - start) / 500) µs of CPU each",
                t.table.metadata.snapshots.count,
                t.files.contents.count, totals.filter { $0.key.hasSuffix("files") }, t.movedRows)
            start = clock()
        }
        try t.verify()
        #expect(
            try t.table.liveFiles().flatMap { [$0.file] + $0.deletes }.count
                < (long == nil ? 40 : 200))
        #expect(t.table.metadata.snapshots.count < (long == nil ? 8 : 500))
        for _ in 0..<3 { try t.maintain(after: 7_200_000) }
        try t.verify()
        #expect(try t.garbage() == [] && t.maintenance.problem == nil && t.files.openWriters == 0)
    }

    @Test func deletesDuringACompactionAreCarriedOver() throws {
        let t = try eightFiles()
        try t.upsert([1, 30])
        try t.maintain(mayMoveRows: false)
        try t.upsert([0, 2, 31, 70])
        #expect(t.movedRows == 0)
        try t.maintain()
        #expect(t.table.metadata.currentSnapshot?.summary["operation"] == "replace")
        #expect(
            try t.table.liveFiles().map { [$0.file.recordCount, $0.deletes.count] }.sorted {
                $0[0] < $1[0]
            } == [[4, 0], [24, 1]])
        try t.upsert([1, 71])
        try t.verify()
    }

    @Test(arguments: [true, false])
    func aCompactionIsDroppedIfItsInputsHaveChanged(isRollback: Bool) throws {
        let t = try eightFiles()
        let before = try #require(t.table.metadata.refs["main"])
        try t.upsert([1])
        try t.maintain(mayMoveRows: false)
        let other = try t.otherWriter()
        if isRollback {
            try other.commit(TableCommit(requirements: [], updates: [.setRef("main", before)]))
        } else {
            let rival = TableMaintenance(other)
            while rival.step().hasMore {}
        }
        while t.maintenance.step().hasMore {}
        #expect(try t.otherWriter().rows().count == 24 && t.maintenance.problem == nil)
    }

    @Test func aCompactionOnAFullDiskLeavesNoData() throws {
        let t = try eightFiles()
        let before = t.files.contents.count
        t.files.before = { operation, path throws(TableFileError) in
            guard operation == .create, path.hasSuffix(".avro") else { return }
            throw TableFileError(.failed, "It is full.")
        }
        try t.maintain()
        #expect(t.maintenance.problem?.contains("full") == true && t.files.contents.count == before)
    }

    @Test func anUnreadableFileIsSkippedAndReported() throws {
        let t = try eightFiles()
        try t.upsert([99])
        let path = try t.table.liveFiles()[2].file.path
        t.files.contents[path] = t.files.contents[path]?.map { _ in 0 }
        try t.maintain()
        #expect(try t.table.liveFiles().count == 2 && t.maintenance.problem?.contains(path) == true)
    }

    @Test func rowsAreRewrittenALogarithmicNumberOfTimes() {
        func file(_ rows: Int, _ number: Int) -> LiveFile {
            let entry = DataFile(
                path: "\(number)", specID: 0, partition: [], recordCount: rows, size: rows)
            return LiveFile(file: entry, sequenceNumber: 0)
        }
        // At time 0 every partition counts as active, and later as quiet.
        for (now, maxFiles, maxCopies) in [(0, 21, 3), (KeyedTable.day, 8, 12)] {
            var files = [LiveFile]()
            var copied = 0
            var peak = 0
            for number in 0..<512 {
                files.append(file(1, number))
                while case .rewrite(let inputs)? = CompactionPlan(
                    files, targetSize: 1 << 20, now: now
                ).jobs.first {
                    let rows = inputs.map(\.file.recordCount).reduce(0, +)
                    copied += rows
                    files.removeAll { inputs.map(\.file.path).contains($0.file.path) }
                    files.append(file(rows, -copied))
                }
                peak = max(peak, files.count)
            }
            #expect(peak <= maxFiles && copied <= 512 * maxCopies)
        }
    }

    private func eightFiles() throws -> KeyedTable {
        let t = try KeyedTable()
        for first in stride(from: Int64(0), to: 80, by: 10) { try t.upsert(first..<first + 3) }
        return t
    }
}
