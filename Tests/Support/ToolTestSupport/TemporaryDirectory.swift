import Foundation

/// A temporary directory that is removed on deinit.
package final class TemporaryDirectory {
    /// The absolute path.
    package let path = NSTemporaryDirectory() + "martlet-" + UUID().uuidString
    /// Creates the directory.
    package init() throws {
        try FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: true)
    }
    deinit {
        do { try FileManager.default.removeItem(atPath: path) } catch {
            print("cannot remove \(path): \(error)")
        }
    }
    /// Writes a file in the directory, and returns its path.
    package func write(_ name: String, _ bytes: [UInt8]) throws -> String {
        let file = path + "/" + name
        try Data(bytes).write(to: URL(fileURLWithPath: file))
        return file
    }
}
