import Iceberg
import KafkaText

/// The files that one compaction rewrites.
///
/// Files are merged with others of a similar row count, so each merge at least multiplies the size
/// of the file that holds a row, and a row is rewritten a logarithmic number of times.
struct CompactionPlan {
    /// The work that produces at most one file.
    enum Job {
        /// Replaces data files of one partition with one file of their live rows.
        case rewrite([LiveFile])
        /// Replaces delete files that apply only to this data file with one.
        case mergeDeletes(LiveFile, [DataFile])

        /// The bytes that the job reads.
        var size: Int {
            switch self {
            case .rewrite(let files): files.reduce(0) { $0 + $1.file.size }
            case .mergeDeletes(_, let deletes): deletes.reduce(0) { $0 + $1.size }
            }
        }
    }

    /// The number of data files of one tier that are merged, and the ratio between tiers.
    static let dataFanIn = 8
    /// The same for the delete files of one data file.
    static let deleteFanIn = 4
    /// A file is rewritten alone once this percentage of its rows is deleted.
    static let deletedPercentage = 30
    /// The deleted rows that justify such a rewrite while the partition is still being written.
    static let minDeletedRows = 1000
    /// The milliseconds without a new file after which a partition's tiers are merged.
    static let quietTime: Int64 = 3_600_000
    /// The maximum number of files in a job.
    static let maxInputs = 256
    /// The maximum number of jobs in a plan.
    static let maxJobs = 64

    /// The jobs, smallest first. Beyond the first, they read at most the target size in all.
    private(set) var jobs: [Job] = []
    private let targetSize: Int

    /// Plans the compaction of `files` at the time `now`, in milliseconds since 1970.
    init(_ files: [LiveFile], targetSize: Int, now: Int64) {
        self.targetSize = targetSize
        for partition in files.orderedGroups(by: \.file.partitionKey) { plan(partition, now: now) }
        var total = 0
        let smallest = jobs.sorted { $0.size < $1.size }.prefix(Self.maxJobs)
        jobs = smallest.prefix { job in
            defer { total += job.size }
            return total == 0 || total + job.size <= targetSize
        }.map { $0 }
    }

    private mutating func plan(_ files: [LiveFile], now: Int64) {
        let isQuiet = files.allSatisfy { live in
            ([live.file] + live.deletes).allSatisfy {
                (OwnFileName(location: $0.path)?.time ?? 0) <= now - Self.quietTime
            }
        }
        let small = files.filter { $0.file.size < targetSize / 2 }
        var merges = small.orderedGroups { Self.tier($0.liveRows, fanIn: Self.dataFanIn) }
            .map(fitting).filter { files in
                files.count >= Self.dataFanIn || Job.rewrite(files).size >= targetSize / 2
            }
        if merges.isEmpty, isQuiet { merges = [leftovers(small)] }
        merges.removeAll { $0.count < 2 }
        jobs += merges.map(Job.rewrite)
        let merged = UTF8Set(merges.joined().map(\.file.path))
        for file in files where !file.deletes.isEmpty && !merged.contains(file.file.path) {
            let deleted = file.file.recordCount - file.liveRows
            if deleted > 0, deleted * 100 >= file.file.recordCount * Self.deletedPercentage,
                deleted >= Self.minDeletedRows || isQuiet || file.liveRows == 0
            {
                jobs.append(.rewrite([file]))
                continue
            }
            let tiers = file.ownDeletes.orderedGroups {
                isQuiet ? 0 : Self.tier($0.recordCount, fanIn: Self.deleteFanIn)
            }
            for tier in tiers where tier.count >= Self.deleteFanIn {
                jobs.append(.mergeDeletes(file, Array(tier.prefix(Self.maxInputs))))
            }
        }
    }

    /// Returns the small files of a quiet partition, without those that would not grow by half:
    /// otherwise each late row would cause a rewrite of the whole partition.
    private func leftovers(_ files: [LiveFile]) -> [LiveFile] {
        var chosen = fitting(files.sorted { $0.liveRows < $1.liveRows })
        var rows = chosen.reduce(0) { $0 + $1.liveRows }
        while let largest = chosen.last?.liveRows, largest > 2 * (rows - largest) {
            chosen.removeLast()
            rows -= largest
        }
        return chosen.sorted { $0.sequenceNumber < $1.sequenceNumber }
    }

    /// Returns the first files that fit in one job.
    private func fitting(_ files: [LiveFile]) -> [LiveFile] {
        var total = 0
        return Array(
            files.prefix(Self.maxInputs).prefix {
                total += $0.file.size
                return total <= targetSize
            })
    }

    private static func tier(_ rows: Int, fanIn: Int) -> Int {
        (Int.bitWidth - 1 - max(rows, 1).leadingZeroBitCount) / fanIn.trailingZeroBitCount
    }
}

extension LiveFile {
    /// The delete files that apply to no other data file.
    var ownDeletes: [DataFile] { deletes.filter { $0.onlyTarget != nil } }

    /// An estimate of the rows that are not deleted.
    fileprivate var liveRows: Int {
        max(
            0, deletes.reduce(file.recordCount) { $0 - ($1.onlyTarget == nil ? 0 : $1.recordCount) }
        )
    }
}
