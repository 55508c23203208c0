/// Obsolete files and directories that are deleted after `file.delete.delay.ms`.
///
/// The delay lets a reader finish with a file that it found before the file became obsolete.
public struct PendingDeletions: Sendable {
    private struct Item {
        var due: Int64
        var path: String
        var isDirectory: Bool
    }
    private var items: [Item] = []

    public init() {}

    public var isEmpty: Bool { items.isEmpty }
    /// The time of the next deletion, in milliseconds since the epoch.
    public var nextDue: Int64? { items.first?.due }

    /// Queues a file, or a directory and its contents, for deletion at `due`.
    public mutating func add(_ path: String, due: Int64, isDirectory: Bool = false) {
        let item = Item(due: due, path: path, isDirectory: isDirectory)
        let index = items.lastIndex { $0.due <= due }.map { $0 + 1 } ?? 0
        items.insert(item, at: index)
    }

    /// Deletes the items that are due by `now`, ignoring any that no longer exist.
    ///
    /// Continues after a failure and returns the first one. Takes no lock; intended for an I/O
    /// thread.
    ///
    /// - Parameter kept: receives each `-stray` directory in which set-aside records remain.
    public mutating func removeDue(
        _ now: Int64, in fileSystem: any FileSystem, kept: (String) -> Void = { _ in }
    ) -> FileError? {
        let due = items.prefix { $0.due <= now }
        items.removeFirst(due.count)
        var failure: FileError?
        for item in due {
            do throws(FileError) {
                guard try fileSystem.status(item.path) != nil else { continue }
                if item.isDirectory {
                    if let stray = try RemovedReplica.delete(item.path, fileSystem) { kept(stray) }
                } else {
                    try fileSystem.remove(item.path)
                }
            } catch {
                failure = failure ?? error
            }
        }
        return failure
    }

    /// Makes the items in `directory` due at `now`.
    package mutating func expedite(in directory: String, now: Int64) {
        for index in items.indices where items[index].path.utf8.starts(with: "\(directory)/".utf8) {
            items[index].due = min(items[index].due, now)
        }
        items.sort { $0.due < $1.due }
    }

    /// Dequeues the items that are due by `now`, so that a thread can delete them without the
    /// owner's lock.
    public mutating func takeDue(_ now: Int64) -> PendingDeletions {
        let due = items.prefix { $0.due <= now }
        items.removeFirst(due.count)
        var taken = PendingDeletions()
        taken.items = Array(due)
        return taken
    }
}
