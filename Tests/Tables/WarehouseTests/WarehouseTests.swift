import Foundation
import Iceberg
import Testing

@testable import Warehouse

@Suite final class WarehouseTests {
    private let base = NSTemporaryDirectory() + "/warehouse-" + randomName()
    private let manager = FileManager.default
    private var root: String { base + "/my tables" }

    deinit { try? manager.removeItem(atPath: base) }

    private func storage(_ path: String) throws -> TableStorage {
        TableStorage(try WarehouseSettings(path, s3: S3Settings([:]), workingDirectory: base)) {
            _ in
        }
    }

    private func failure(_ body: () throws -> Any) -> TableFileError? {
        do { _ = try body() } catch { return error as? TableFileError }
        return nil
    }

    @Test func filesAppearWhenTheyAreFinished() throws {
        let storage = try storage("my tables/")
        #expect(!manager.fileExists(atPath: base))
        let files = try storage.files(marker: try storage.claim(for: "A"), of: "A")
        let table = storage.settings.location + "/t/"
        let writer = try files.create(table + "data/a")
        let abandoned = try files.create(table + "b")
        for part: [UInt8] in [[1, 2], [3]] { try writer.append(part) }
        #expect(try files.list(prefix: table).isEmpty)
        try writer.finish()
        abandoned.abandon()
        #expect(failure { try abandoned.finish() } != nil)
        #expect(failure { try files.write([9], to: table + "data/a") } != nil)
        #expect(try files.list(prefix: table) == [ListedFile(location: table + "data/a", size: 3)])
        #expect(try manager.contentsOfDirectory(atPath: root + "/.martlet/tmp").isEmpty)
        let path = table.dropFirst("file://".count)
        for scheme in ["", "file:", "file://"] {
            #expect(try files.read("\(scheme)\(path)data/a", range: 1..<3) == [2, 3])
        }
        #expect(failure { try files.read(table + "data/a", range: 1..<4) }?.kind == .failed)
        for _ in 0..<2 { try files.delete(table + "data/a") }
        #expect(failure { try files.read(table + "data/a") }?.kind == .missing)
    }

    @Test func noLocationLeavesTheWarehouse() throws {
        let storage = try storage("my tables")
        let files = try storage.files(marker: try storage.claim(for: "A"), of: "A")
        try Data([1]).write(to: URL(filePath: base + "/other"))
        try manager.createSymbolicLink(atPath: root + "/link", withDestinationPath: base)
        for suffix in [
            "/../other", "/link/other", "/link/new/file", "-2/file", "/.martlet/x", "/a\0",
        ] {
            let location = storage.settings.location + suffix
            let errors = [
                failure { try files.read(location) }, failure { try files.create(location) },
                failure { try files.delete(location) },
                failure { try files.list(prefix: location + "/") },
            ]
            #expect(
                errors.allSatisfy { $0?.description.contains("not inside") == true }, "\(suffix)")
        }
        #expect(try files.list(prefix: storage.settings.location + "/").isEmpty)
    }

    @Test func aMissingMountIsNeitherEmptyNorWritable() throws {
        let storage = try storage("my tables")
        let marker = try storage.claim(for: "A")
        let files = try storage.files(marker: marker, of: "A")
        let file = storage.settings.location + "/t/a"
        let open = try files.create(file)
        try manager.moveItem(atPath: root, toPath: base + "/unmounted")
        try manager.createDirectory(atPath: root, withIntermediateDirectories: false)
        let errors = [
            failure { try storage.files(marker: marker, of: "A") },
            failure { try files.read(file) },
            failure { try files.create(file) }, failure { try open.finish() },
            failure { try files.delete(file) }, failure { try files.list(prefix: file + "/") },
        ]
        #expect(
            errors.allSatisfy { $0?.kind == .failed && $0?.description.contains(marker) == true })
        #expect(try manager.contentsOfDirectory(atPath: root).isEmpty)
    }

    @Test func theDefaultWarehouseOutlivesAWipedLogDirectory() throws {
        var settings = try storage("my tables").settings
        settings.isDefault = true
        let storage = TableStorage(settings) { _ in }
        let old = try storage.claim(for: "A")
        let new = try storage.claim(for: "B")
        #expect(failure { try storage.files(marker: new, of: "B") } == nil)
        #expect(failure { try storage.files(marker: old, of: "A") } == nil)
        // A restored catalog still has to take over the tables explicitly.
        let error = failure { try storage.files(marker: old, of: "C") }
        #expect(error?.description.contains("belongs to cluster A") == true)
    }

    @Test func aWarehouseHasOneCluster() throws {
        let shared = try storage("my tables")
        let separate = try storage("separate")
        let marker = try shared.claim(for: "A")
        #expect(try shared.claim(for: "A") == marker && separate.claim(for: "A") != marker)
        #expect(failure { try separate.files(marker: marker, of: "A") } != nil)
        #expect(failure { try shared.claim(for: "B") }?.description.contains("cluster A") == true)
        // The remedy for a restored cluster.
        let markers = root + "/.martlet/cluster/"
        try manager.moveItem(atPath: markers + marker, toPath: markers + "B" + marker.dropFirst())
        #expect(failure { try shared.files(marker: marker, of: "B") } == nil)
        #expect(failure { try shared.files(marker: marker, of: "A") } != nil)
    }
}
