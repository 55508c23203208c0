public import Foundation

/// Locates the files that tests read from the source tree and from beside it.
public enum Repository {
    /// The directory that contains `Package.swift`.
    public static let root = URL(filePath: #filePath).appending(path: "../../../..").standardized

    /// The directory with data written by Apache Kafka, or `nil` if this machine has none.
    ///
    /// It is `../shared/golden`, unless `MARTLET_GOLDEN` names another path.
    public static let golden: URL? = {
        let override = ProcessInfo.processInfo.environment["MARTLET_GOLDEN"]
        let directory = override.map { URL(filePath: $0) } ?? file("../shared/golden")
        let archive = directory.appending(path: "clean.tar.gz")
        return FileManager.default.fileExists(atPath: archive.path) ? directory : nil
    }()

    /// Returns the location of a path that is relative to `root`.
    public static func file(_ path: String) -> URL { root.appending(path: path).standardized }

    /// Returns the contents of a UTF-8 file whose path is relative to `root`.
    public static func text(_ path: String) throws -> String {
        try String(contentsOf: file(path), encoding: .utf8)
    }
}
