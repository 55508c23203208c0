public import Foundation
import Testing

/// A temporary copy of a log directory that Apache Kafka wrote (`Tests/Golden/README.md`).
public struct GoldenDirectory {
    /// The location of the log directory.
    public let url: URL

    /// Extracts the archive `clean`, `crashed` or `share`. The caller must call `remove`.
    public init(_ name: String) throws {
        let target = FileManager.default.temporaryDirectory
            .appending(path: "martlet-golden-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: target, withIntermediateDirectories: true)
        let archive = Repository.file("Tests/Golden/\(name).tar.gz")
        let tar = try Process.run(
            URL(filePath: "/usr/bin/env"),
            arguments: ["tar", "xSzf", archive.path, "-C", target.path])
        tar.waitUntilExit()
        try #require(tar.terminationStatus == 0)
        url = target.appending(path: name)
    }

    /// Returns the JSON description of the contents that Kafka served from the directory.
    public func manifest() throws -> Data {
        try Data(contentsOf: url.appendingPathExtension("manifest.json"))
    }

    /// Returns the output of `kafka-dump-log` for the directory's files.
    public func dump() throws -> String {
        String(
            decoding: try Data(contentsOf: url.appendingPathExtension("dump.txt")), as: UTF8.self)
    }

    /// Deletes the extracted files.
    public func remove() {
        #expect(throws: Never.self) {
            try FileManager.default.removeItem(at: url.deletingLastPathComponent())
        }
    }
}
