import KafkaWire

/// Replaces segments and the manifest so that a crash leaves either the old files or the new ones.
///
/// Each new file waits as `NAME.repaired`, and an empty `NAME.obsolete` stands for a file without a
/// successor. The new manifest, as `repair-commit`, commits them.
struct RepairCommit {
    let directory: String
    let fileSystem: any FileSystem

    private static let prefix = "repair-"
    private static let name = "repair-commit"
    private static let newSuffix = ".repaired"
    private static let obsoleteSuffix = ".obsolete"

    /// Returns the directory in which the repair of a segment writes its files.
    static func stagingDirectory(_ segment: Offset, in directory: String) -> String {
        SmallFile.path(directory, "\(prefix)\(segment)")
    }

    /// Returns whether a name in a partition's directory shows an interrupted repair.
    static func isTrace(_ name: String) -> Bool {
        name.utf8.starts(with: prefix.utf8) && (name == Self.name || isStaging(name))
    }

    private static func isStaging(_ name: String) -> Bool {
        name.hasPrefix(prefix) && UInt64(name.dropFirst(prefix.count)) != nil
    }

    private func path(_ name: String) -> String { SmallFile.path(directory, name) }

    /// Durably commits the synced files in `staging` in place of `replaced`.
    func write(_ manifest: LogManifest, staging: String, replacing replaced: [LogSegment])
        throws(FileError)
    {
        let names = try fileSystem.list(staging)
        for name in names {
            try fileSystem.rename(SmallFile.path(staging, name), to: path(name + Self.newSuffix))
        }
        let new = Set(names)
        let existing = Set(try fileSystem.list(directory))
        for segment in replaced {
            for kind in SegmentFileKind.allCases where kind != .producerSnapshot {
                let name = SegmentFileName(baseOffset: segment.baseOffset, kind: kind).text
                guard existing.contains(name), !new.contains(name) else { continue }
                _ = try fileSystem.open(path(name + Self.obsoleteSuffix), .create)
            }
        }
        try fileSystem.syncDirectory(directory)
        try fileSystem.replaceFile(
            path(Self.name), with: manifest.bytes, syncingDirectory: directory)
    }

    /// Installs the waiting files with `manifest` or, without one, deletes them. It can be repeated
    /// after a crash.
    func complete(_ manifest: LogManifest?) throws(FileError) {
        var leftovers: [String] = []
        for name in try fileSystem.list(directory) {
            guard let suffix = [Self.newSuffix, Self.obsoleteSuffix].first(where: name.hasSuffix)
            else { continue }
            let live = String(name.dropLast(suffix.count))
            guard SegmentFileName(live) != nil else { continue }
            leftovers.append(name)
            guard manifest != nil else { continue }
            if suffix == Self.newSuffix {
                try fileSystem.rename(path(name), to: path(live))
            } else {
                try fileSystem.removeTree(path(live))
            }
        }
        try manifest?.write(in: directory, fileSystem)
        try fileSystem.syncDirectory(directory)
        for name in leftovers + [Self.name] { try fileSystem.removeTree(path(name)) }
        try fileSystem.syncDirectory(directory)
    }

    /// Completes or undoes the repairs that a crash has interrupted. Returns why a damaged commit
    /// was ignored; the segment's marker then starts the repair again.
    func recover(among names: [String]) throws(FileError) -> String? {
        // Without a manifest, another program has opened the log, and may have changed it.
        let isCurrent = [LogManifest.name.text, LogManifest.copyName.text].contains {
            names.contains($0)
        }
        let bytes = isCurrent ? try fileSystem.readFile(path(Self.name), limit: 1 << 28) : nil
        var manifest: LogManifest?
        var fault: String?
        do throws(LogDirectoryError) {
            if let bytes { manifest = try LogManifest.parse(bytes, path: path(Self.name)) }
        } catch {
            fault = error.description
        }
        try complete(manifest)
        for name in names where Self.isStaging(name) { try fileSystem.removeTree(path(name)) }
        return fault
    }
}
