import Foundation
import Iceberg
import IcebergOperations
import KafkaWire
import MartletParquet
import TableTestSupport
import TableWriterCore
import Testing

/// Runs competing writers under faults, and checks the tables after every commit.
///
/// `TABLE_SEEDS=n` runs n seeds, starting at `TABLE_FIRST_SEED`.
@Suite struct SimulationTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let first = environment["TABLE_FIRST_SEED"].flatMap(UInt64.init) ?? 0
    private static let count = environment["TABLE_SEEDS"].flatMap(UInt64.init) ?? 3

    @Test(.serialized, arguments: first..<first + count)
    func everySnapshotEqualsTheLogUpToItsOffsets(seed: UInt64) throws {
        try Simulation(seed: seed).run()
    }

    /// In these seeds, the surviving writer is frozen for a long time during a commit.
    @Test(arguments: [438, 502] as [UInt64])
    func aLongCommitDoesNotDelayTheNext(seed: UInt64) throws { try Simulation(seed: seed).run() }
}

private final class Simulation {
    private struct Violation: Error { let reason: String }

    private final class Process {
        var shell: Shell?
        var isKilled = false
        var isRunning = false
        var clockError = Int64(0)
    }

    private let lake: Lake
    private var catalog: MemoryCatalog { lake.catalog }
    private var random: SplitMix64
    private let processes = [Process(), Process(), Process()]
    /// The process whose calls the hooks see; `nil` for the checks and for other engines.
    private var current: Process?
    /// The probability of each kind of fault, in thousandths.
    private var faults: Int
    private var partitionBy: String
    /// The last `martlet.table.request`.
    private var request = "1:replay"
    private var actions = 0
    /// The offsets and the files of each snapshot that has been read back.
    private var checked: [Int64: (offsets: [Int64], files: [String])] = [:]
    private var manifests: [String: [DataFile]] = [:], contents: [String: [String]] = [:]
    private var violation: (any Error)?

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        lake = Lake(["append", "upsert", "cdc"][Int(seed % 3)], partitions: 2)
        faults = [2, 5, 12][Int(seed / 3 % 3)]
        partitionBy = ["", "g", "f1"][Int(seed / 9 % 3)]
    }

    func run() throws {
        installHooks()
        defer { removeHooks() }
        while actions < 70 {
            try act()
            if let violation { throw violation }
        }
        faults = 0
        let survivor = processes[0]
        for process in processes.dropFirst() { process.shell = nil }
        // A rebuild with its audits, and each widening, take several steps.
        for round in 0..<80 {
            try poll(survivor, count: .max)
            if round == 2 { catalog.deliverDelayed() }
            catalog.now += 10_000
        }
        if let violation { throw violation }
        let status = try #require(survivor.shell?.status)
        #expect(status.state == .running && status.lag == 0, "\(status)")
        #expect(
            status.request.map { request.hasPrefix("\($0.id):") && !$0.isRefused } == true,
            "\(status) after \(request)")
        try lake.expectComplete()
        survivor.shell?.writer.close(committing: true)
        #expect(catalog.files.openWriters == 0 && lake.used.values.allSatisfy { $0 == 0 })
    }

    private func draw(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }

    private func strikes(_ weight: Int = 1) -> Bool { draw(1000) < faults * weight }

    private func act() throws {
        actions += 1
        catalog.now += Int64(draw(1500))
        for _ in 0..<draw(3) { produce() }
        // One writer does most of the work, so that it lives to compact and to delete files.
        try poll(processes[draw(6) == 0 ? 1 + draw(2) : 0], count: 1 + draw(8))
        if draw(8) == 0 { catalog.deliverDelayed() }
        if draw(8) == 0 { try actAsAnotherEngine() }
        if strikes(2) { catalog.now += [60_000, 11 * 60_000, 4 * 86_400_000][draw(3)] }
        if strikes(2) { processes[draw(3)].clockError = Int64(draw(3) - 1) * 400 * 86_400_000 }
        if strikes(), lake.log.count < 4 { lake.log.append([]) }
        if strikes(4) { lake.epoch += 1 }
        if draw(20) == 0 {
            request = "\(actions + 1):" + ["rebuild", "rebuild", "replay"][draw(3)]
        }
        if strikes() { partitionBy = ["", "g", "bucket(n,2),f2"][draw(3)] }
    }

    private func produce() {
        let partition = draw(lake.log.count)
        let key = "\(partition)/\(draw(6))"
        var fields = ["n": draw(1000), "g": draw(2)]
        if draw(8) == 0 { fields["f\(draw(6))"] = draw(2) }
        switch draw(10) {
        case 0: lake.mark(partition)
        case 1: lake.produce(bad: "{broken", key: key, to: partition)
        case 2: lake.produce(nil, key: key, to: partition)
        case 3:
            let number = #""w\#(draw(3))":\#(["1", "2", "0.5"][draw(3)])"#
            lake.produce(fields, key: key, to: partition, widening: number)
        default: lake.produce(fields, key: key, to: partition)
        }
    }

    private func poll(_ process: Process, count: Int) throws {
        guard !process.isRunning else { return }
        if process.shell == nil || process.isKilled {
            let base = lake.environment()
            let environment = WriterEnvironment(
                clusterID: base.clusterID, createdBy: base.createdBy,
                now: { [unowned process] in base.now() + process.clockError }, uptime: base.uptime,
                random: base.random)
            process.shell = try Shell(lake, environment: environment)
            process.isKilled = false
        }
        let outer = current
        current = process
        process.isRunning = true
        defer {
            current = outer
            process.isRunning = false
        }
        let configs = ["partition.by": partitionBy, "request": request]
        process.shell?.writer.reconfigure(try lake.settings(configs))
        process.shell?.poll(count)
    }

    /// Runs before each call of a writer, and returns whether the call fails.
    private func interfere(weight: Int = 1) -> Bool {
        guard let process = current else { return false }
        if strikes(weight), draw(2) == 0 { process.isKilled = true }
        if !process.isKilled, strikes(weight) {
            // The writer is frozen while the rest of the world continues.
            outside { for _ in 0..<1 + draw(6) { try act() } }
        }
        return process.isKilled || strikes(weight)
    }

    private func outside(_ body: () throws -> Void) {
        let outer = current
        current = nil
        defer { current = outer }
        do { try body() } catch { violation = violation ?? error }
    }

    private func installHooks() {
        catalog.files.before = { _, location throws(TableFileError) in
            if self.draw(2) == 0 || self.current?.isKilled == true, self.interfere() {
                throw TableFileError(.failed, "\(location) is unreachable.")
            }
        }
        catalog.beforeLoad = { _ throws(CatalogError) in
            if self.interfere() { throw CatalogError(.unavailable, "The catalog is down.") }
        }
        lake.beforeQuery = { if self.interfere() { throw Violation(reason: "No broker is up.") } }
        catalog.beforeCommit = { _, _ in
            guard let process = self.current else { return nil }
            guard !process.isKilled else { return .unavailable }
            guard self.interfere(weight: 6) || self.strikes(8) else { return nil }
            return [.unavailable, .lostRequest, .lostResponse, .delayed][self.draw(4)]
        }
        catalog.afterCommit = { name, _ in self.outside { try self.check(name) } }
    }

    private func removeHooks() {
        catalog.files.before = { _, _ in }
        catalog.beforeCommit = { _, _ in nil }
        catalog.afterCommit = { _, _ in }
        catalog.beforeLoad = { _ in }
        lake.beforeQuery = {}
        for process in processes { process.shell = nil }
    }

    private func actAsAnotherEngine() throws {
        guard catalog.tables[Lake.name] != nil else { return }
        let table = try lake.table()
        let metadata = table.metadata
        let history = metadata.currentSnapshot.map { metadata.ancestors(of: $0.id) } ?? []
        guard !history.isEmpty else { return }
        switch metadata.properties["martlet.snapshots.max"] == nil ? 0 : draw(16) {
        case 0..<3:
            try lake.update(
                .setProperties([
                    "martlet.snapshots.max": "\(2 + draw(6))", "martlet.snapshots.min-age-ms": "0",
                    "martlet.files.delete-delay-ms": "0",
                ]))
        case 3..<7:
            let maintenance = TableMaintenance(table)
            for _ in 0..<20 where !maintenance.step().hasMore { break }
            maintenance.abandon()
        case 7..<10: try table.commit(PendingSnapshot(table, adding: []).prepare())
        case 10..<13: try lake.update(.removeSnapshots(history.dropFirst().map(\.id)))
        case 13..<15:
            guard let old = history.dropFirst().first(where: { $0.offsets != nil }) else { return }
            try lake.update(.setRef("main", SnapshotRef(snapshotID: old.id)))
        default: catalog.tables[Lake.name] = nil
        }
    }

    private func require(_ condition: Bool, _ reason: @autoclosure () -> String) throws {
        if !condition { throw Violation(reason: reason()) }
    }

    /// Files never change, so a snapshot is read once, and afterwards its files must only exist.
    private func check(_ name: TableIdentifier) throws {
        let table = try lake.table(name)
        for snapshot in table.metadata.snapshots {
            if checked[snapshot.id] == nil { try readBack(snapshot, of: table) }
            for path in checked[snapshot.id]?.files ?? [] {
                try require(catalog.files.contents[path] != nil, "\(path) is missing")
            }
        }
    }

    private func readBack(_ snapshot: IcebergSnapshot, of table: OpenTable) throws {
        let offsets = snapshot.offsets ?? snapshot.parentID.flatMap { checked[$0]?.offsets } ?? []
        var files = [snapshot.manifestList]
        var live: [DataFile] = []
        for manifest in try ManifestList.read(catalog.files.read(snapshot.manifestList)) {
            let listed =
                try manifests[manifest.path]
                ?? Manifest.read(
                    catalog.files.read(manifest.path), file: manifest, table: table.metadata,
                    statistics: false
                ).filter { $0.status != .deleted }.map(\.file)
            manifests[manifest.path] = listed
            files += [manifest.path] + listed.map(\.path)
            live += listed
        }
        try require(Set(files).count == files.count, "a file is listed twice: \(files)")
        checked[snapshot.id] = (offsets, files)
        let deleted = Set(try live.filter { $0.content != .data }.flatMap { try read($0, table) })
        let rows = try live.filter { $0.content == .data }.flatMap { file in
            try read(file, table).enumerated()
                .filter { !deleted.contains("\(file.path) \($0.offset)") }.map(\.element)
        }.sorted()
        let bad = lake.expected(upTo: offsets, bad: true)
        guard table.identifier == Lake.name else {
            return try require(rows == bad, "the error table has \(rows), not \(bad)")
        }
        let expected = lake.expected(upTo: offsets)
        try require(rows == expected, "at \(offsets), the table has \(rows), not \(expected)")
        let errors = catalog.tables[Lake.errorName]?.metadata.currentSnapshot
        let reported = lake.expected(
            upTo: errors.flatMap { checked[$0.id]?.offsets } ?? [], bad: true)
        try require(Set(bad).isSubset(of: reported), "the error table lacks some of \(bad)")
    }

    /// Returns the rows of a data file, or the paths and positions of a delete file.
    private func read(_ file: DataFile, _ table: OpenTable) throws -> [String] {
        if let rows = contents[file.path] { return rows }
        let deletes = IcebergSchema(fields: [
            IcebergField(id: DataFile.deletePathID, name: "file_path", type: .string),
            IcebergField(id: DataFile.deletePositionID, name: "pos", type: .long),
        ])
        let numbers = table.metadata.schema.fields.filter { $0.type == .int || $0.type == .long }
        let schema = file.content == .data ? IcebergSchema(fields: numbers) : deletes
        let layout = try schema.parquetLayout()
        let bytes = try catalog.files.read(file.path)
        var scan = try ParquetScan(size: file.size, as: layout) { Array(bytes[$0]) }
        var row = ParquetRow()
        var rows = [String]()
        while try scan.next(into: &row) {
            let values = layout.fields.map(row.value)
            if case (.string(let path), .integer(let position)) = (values[0], values[1]) {
                rows.append("\(path) \(position)")
            } else {
                rows.append(Lake.describe(values, schema))
            }
        }
        contents[file.path] = rows
        return rows
    }
}
