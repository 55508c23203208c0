import Foundation

/// Returns the path of a file in `Golden`.
func golden(_ name: String) -> String {
    URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .appendingPathComponent("Golden/\(name)").path
}

/// Returns the contents of a file.
func contents(of path: String) throws -> [UInt8] {
    Array(try Data(contentsOf: URL(fileURLWithPath: path)))
}

/// Returns the contents of a text file.
func text(of path: String) throws -> String {
    String(decoding: try contents(of: path), as: UTF8.self)
}
