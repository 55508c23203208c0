public import Foundation

/// Locates the files that tests read from the source tree.
public enum Repository {
    /// The directory that contains `Package.swift`.
    public static let root = URL(filePath: #filePath).appending(path: "../../../..").standardized

    /// Returns the location of a path that is relative to `root`.
    public static func file(_ path: String) -> URL { root.appending(path: path).standardized }

    /// Returns the contents of a UTF-8 file whose path is relative to `root`.
    public static func text(_ path: String) throws -> String {
        try String(contentsOf: file(path), encoding: .utf8)
    }
}
