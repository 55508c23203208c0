import Foundation
import KafkaWire
import LogStorage
import PosixFiles
import ToolSupport

/// A directory whose records a node keeps but does not serve: a `set-aside-OFFSET[-N]` in a
/// partition's directory, or a `-stray` replica. A stray's subdirectories count separately.
struct SetAsideDirectory {
    /// A file of record batches.
    struct Segment {
        let path: String
        /// The offset in its name, which may be below its first record.
        let baseOffset: Int64
    }

    /// The absolute path, without symbolic links.
    let path: String
    let logDirectory: String
    let partition: TopicPartition
    let isStray: Bool
    private var files: PosixFileSystem { PosixFileSystem() }

    /// Returns `nil` for any other path. A symbolic link is judged by its target.
    private init?(_ given: String) throws {
        let url = Self.resolved(given)
        isStray = !Self.isSetAsideName(url.lastPathComponent)
        let replica = isStray ? url : url.deletingLastPathComponent()
        guard let name = PartitionDirectoryName(parsing: replica.lastPathComponent),
            !isStray || name.role == .stray,
            try PosixFileSystem().status(url.path)?.isDirectory == true
        else { return nil }
        // `disk-1/set-aside-0` may be a live partition of a topic with that name.
        guard try PosixFileSystem().status(replica.path + "/meta.properties") == nil else {
            return nil
        }
        path = url.path
        logDirectory = replica.deletingLastPathComponent().path
        partition = name.topicPartition
    }

    /// Throws `Failure` unless the path is such a directory, in one of `roots` if they are given.
    init(named given: String, within roots: [String]?) throws {
        let remedy = "Pass a path that martlet set-aside list prints."
        guard !given.isEmpty, let found = try SetAsideDirectory(given) else {
            throw Failure("'\(given)' is not a set-aside or stray directory.", remedy: remedy)
        }
        if let roots, !roots.contains(where: { Self.resolved($0).path == found.logDirectory }) {
            throw Failure("\(given) is not in \(roots.joined(separator: ", ")).", remedy: remedy)
        }
        self = found
    }

    /// Returns those in a log directory, and reports the paths that cannot be read.
    static func all(in root: String, _ report: DamageReport) -> [SetAsideDirectory] {
        var names: [String] = []
        do { names = try PosixFileSystem().list(root) } catch { report.add(root, "\(error)") }
        var found: [SetAsideDirectory] = []
        for name in names where PartitionDirectoryName(parsing: name) != nil {
            let replica = "\(root)/\(name)"
            do {
                if let stray = try SetAsideDirectory(replica) { found.append(stray) }
                found += try nested(in: replica)
            } catch { report.add(replica, "\(error)") }
        }
        return found
    }

    /// Returns the `set-aside-*` subdirectories of a partition's directory.
    static func nested(in replica: String) throws -> [SetAsideDirectory] {
        do {
            return try PosixFileSystem().list(replica).filter(isSetAsideName)
                .compactMap { try SetAsideDirectory("\(replica)/\($0)") }
        } catch {
            // A running node may have deleted or moved the replica.
            guard try PosixFileSystem().status(replica)?.isDirectory == true else { return [] }
            throw error
        }
    }

    private static func resolved(_ path: String) -> URL {
        URL(fileURLWithPath: path).resolvingSymlinksInPath()
    }

    private static func isSetAsideName(_ name: String) -> Bool {
        let parts = name.split(separator: "-", omittingEmptySubsequences: false)
        return name.hasPrefix("set-aside-") && parts.count <= 4
            && parts.dropFirst(2).allSatisfy { UInt64($0) != nil }
    }

    /// The offset at which the partition's log was truncated; `nil` for a stray.
    var cut: Offset? {
        let parts = URL(fileURLWithPath: path).lastPathComponent.split(separator: "-")
        return isStray ? nil : Int64(parts[2]).map { Offset($0) }
    }

    /// Returns its `.log` files in order of offset.
    func segments() throws -> [Segment] { try segments(in: path) }

    /// Returns those of the partition whose directory contains it.
    func segmentsOfPartition() throws -> [Segment] {
        try segments(in: URL(fileURLWithPath: path).deletingLastPathComponent().path)
    }

    private func segments(in path: String) throws -> [Segment] {
        try files.list(path).filter { $0.hasSuffix(".log") }
            .map { Segment(path: "\(path)/\($0)", baseOffset: max(0, Int64($0.dropLast(4)) ?? 0)) }
            .sorted { $0.baseOffset < $1.baseOffset }
    }

    /// Returns when it or an entry in it was last modified, in milliseconds since the epoch.
    func lastChange() throws -> Int64 {
        let paths = try [path] + files.list(path).map { "\(path)/\($0)" }
        return try paths.compactMap { try files.status($0)?.modified }.max() ?? 0
    }
}
