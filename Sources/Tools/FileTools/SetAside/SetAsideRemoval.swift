import Foundation
import KafkaWire
import LogStorage
import PosixFiles
import ToolSupport

/// Deletes set-aside and stray directories, also while their node runs.
struct SetAsideRemoval {
    /// How long a directory must be unchanged, because the node may still be filling it.
    static let quietSeconds = 5.0

    /// Waits for a number of seconds.
    var wait: (Double) throws -> Void = { Thread.sleep(forTimeInterval: $0) }

    /// Checks all directories before it deletes the first.
    func run(_ directories: [SetAsideDirectory], _ console: Console) throws {
        var named = Set(directories.map(\.path))
        for stray in directories where stray.isStray {
            let nested = try SetAsideDirectory.nested(in: stray.path)
            guard let other = nested.first(where: { !named.contains($0.path) }) else { continue }
            throw Failure(
                "\(stray.path) contains \(other.path), which has its own records.",
                remedy: "Name both directories to remove them.")
        }
        try checkUnchanged(directories)
        // A subdirectory sorts after its parent.
        for directory in directories.sorted(by: { $0.path > $1.path })
        where named.remove(directory.path) != nil {
            try remove(directory)
            console.print("Removed \(directory.path)")
        }
    }

    private func checkUnchanged(_ directories: [SetAsideDirectory]) throws {
        let changes = try directories.map { try $0.lastChange() }
        let age = Date().timeIntervalSince1970 - Double(changes.max() ?? 0) / 1000
        guard age < Self.quietSeconds else { return }
        try wait(Self.quietSeconds - max(0, age))
        for (directory, change) in zip(directories, changes)
        where try directory.lastChange() != change {
            throw Failure(
                "\(directory.path) is still being written, so nothing was removed.",
                remedy: "List or export it again before you remove it.")
        }
    }

    private func remove(_ directory: SetAsideDirectory) throws {
        let files = PosixFileSystem()
        guard directory.isStray else { return try files.removeTree(directory.path) }
        // An interrupted removal must not leave a partial log that could be put back as a replica.
        var generator = SystemRandomNumberGenerator()
        let name = PartitionDirectoryName(
            directory.partition, role: .delete, uniqueID: .random(using: &generator))
        let renamed = "\(directory.logDirectory)/\(name.name)"
        try files.rename(directory.path, to: renamed)
        try files.syncDirectory(directory.logDirectory)
        try files.removeTree(renamed)
    }
}
