import Iceberg
import KafkaText

/// One pass that deletes unreachable files, one file operation at a time.
///
/// Only this code deletes a file that a commit may have named. It audits the history, and then
/// reads every manifest of every snapshot of freshly loaded metadata. Any error ends the pass.
/// A file is deleted only if it is inside the table's location, no snapshot reaches a file of the
/// same name, and it is a proven ancestor of the metadata, or a candidate, or reached by one.
struct FileSweep {
    /// Files that may have become unreachable.
    struct Candidates {
        /// The manifest lists of expired snapshots.
        var manifestLists: [String] = []
        /// Statistics files of expired snapshots.
        var files: [String] = []
        /// Files that an earlier pass found to be orphans.
        var orphans: [String] = []
    }

    private enum Work {
        case markList(String, of: IcebergSnapshot?)
        case mark(ManifestFile)
        case sweepList(String)
        case sweep(ManifestFile)
        case delete(String)
        case findOrphans(createdBefore: Int64)
    }

    /// The maximum number of orphans that one pass finds.
    static let maxOrphans = 100_000

    /// This cluster's old files of this table that no snapshot reaches. None has been deleted.
    private(set) var orphans: [String] = []
    private let table: OpenTable
    private var audit: MetadataAudit
    /// The remaining work, last item first.
    private var work: [Work] = []
    private var isAudited = false
    /// Hashes of the names of reachable files. A collision only keeps a file, and locations that
    /// are spelled differently (`file:/` and `file:///`) still match.
    private var reachable: Set<UInt64> = []
    private var visitedManifests = UTF8Set()

    /// Starts a pass.
    ///
    /// - Parameters:
    ///   - protected: Manifest lists of expired snapshots that queries may still read.
    ///   - orphanCutoff: If set, the pass also finds the orphans from before this time.
    init(_ table: OpenTable, _ due: Candidates, protected: [String], orphanCutoff: Int64?) throws {
        self.table = table
        audit = try MetadataAudit(table)
        let fence = try table.properties.fence
        let fenced = due.orphans.filter {
            OwnFileName(location: $0)?.sequenceNumber ?? .max < fence
        }
        work = (due.files + fenced).map(Work.delete) + due.manifestLists.map(Work.sweepList)
        if let orphanCutoff { work.insert(.findOrphans(createdBefore: orphanCutoff), at: 0) }
        guard !work.isEmpty else { return }
        work += protected.map { .markList($0, of: nil) }
        work += audit.metadata.snapshots.map { .markList($0.manifestList, of: $0) }
        reachable = Set(audit.metadata.statisticsFiles.map(\.fileName.stableHash))
    }

    /// Does one file operation. Returns false at the end.
    ///
    /// - Parameter harmless: See `MetadataAudit.advance`.
    mutating func advance(harmless: inout UTF8Set) throws -> Bool {
        guard table.metadata.lastSequenceNumber >= audit.metadata.lastSequenceNumber else {
            throw DataError("The catalog has returned to an older state of the table.")
        }
        if !isAudited {
            if try audit.advance(harmless: &harmless) { return true }
            isAudited = true
            // The oldest goes first, so that an interrupted pass leaves a chain without gaps.
            if try table.properties.flag("write.metadata.delete-after-commit.enabled") ?? true {
                work.insert(contentsOf: audit.obsolete.map(Work.delete), at: 0)
            }
        }
        guard let next = work.popLast() else { return false }
        try perform(next)
        return true
    }

    private mutating func perform(_ item: Work) throws {
        switch item {
        case .markList(let path, let snapshot):
            let manifests = try table.readManifestList(path)
            try snapshot?.checkCompleteness(of: manifests)
            reachable.insert(path.fileName.stableHash)
            work += unvisited(manifests).map(Work.mark)
        case .mark(let manifest):
            reachable.insert(manifest.path.fileName.stableHash)
            for entry in try table.readManifest(manifest, statistics: false) {
                reachable.insert(entry.file.path.fileName.stableHash)
            }
        case .sweepList(let path):
            // An earlier pass may have deleted it, after all the files that it lists.
            let manifests = try unlessMissing { try table.readManifestList(path) } ?? []
            work += [.delete(path)] + unvisited(manifests).map(Work.sweep)
        case .sweep(let manifest):
            let entries = try unlessMissing { try table.readManifest(manifest, statistics: false) }
            let paths = [manifest.path] + (entries ?? []).map(\.file.path)
            work += paths.filter(isGarbage).map(Work.delete)
        case .delete(let path):
            guard isGarbage(path) else { return }
            try table.files.delete(path)
            // Many manifests list the same file.
            reachable.insert(path.fileName.stableHash)
        case .findOrphans(let cutoff):
            for file in try table.files.list(prefix: audit.metadata.location + "/") {
                guard let name = OwnFileName(location: file.location), name.owner == table.owner,
                    name.time < cutoff, name.sequenceNumber <= audit.metadata.lastSequenceNumber,
                    isGarbage(file.location), orphans.count < Self.maxOrphans
                else { continue }
                orphans.append(file.location)
            }
        }
    }

    private mutating func unvisited(_ manifests: [ManifestFile]) -> [ManifestFile] {
        manifests.filter { visitedManifests.insert($0.path).inserted }
    }

    private func isGarbage(_ path: String) -> Bool {
        guard !reachable.contains(path.fileName.stableHash),
            let rest = path.droppingBytePrefix(audit.metadata.location + "/")
        else { return false }
        return !rest.utf8.split(separator: UInt8(ascii: "/")).contains {
            $0.elementsEqual("..".utf8)
        }
    }
}
