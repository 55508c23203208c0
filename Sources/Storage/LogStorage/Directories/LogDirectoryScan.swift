import KafkaWire

/// Describes which partitions to open in one log directory, and how. It is built before any log is
/// accessed.
///
/// The partitions are independent, so the owner can open them on any number of threads
/// (`num.recovery.threads.per.data.dir`).
public struct LogDirectoryPlan: Sendable {
    /// One partition to open with `PartitionLog.open`.
    public struct Load: Sendable, Equatable {
        /// The partition's directory.
        public let path: String
        public let name: PartitionDirectoryName
        /// The offset at which recovery starts after an unclean shutdown.
        public let recoveryPoint: Offset
        /// The checkpointed log start offset. Zero if absent, in which case the first segment's
        /// base offset applies.
        public let logStartOffset: Offset
        /// The checkpointed offset below which the log has been compacted; zero if absent.
        public let cleanedOffset: Offset
        /// The high watermark checkpointed before shutdown; zero if absent.
        public let highWatermark: Offset
        /// Whether the shutdown was clean, so that no recovery is needed.
        public let cleanShutdown: Bool

        /// Returns the same parameters for the renamed partition directory, with recovery forced as
        /// after an unclean shutdown.
        public func renamed(to name: PartitionDirectoryName, in directory: String) -> Load {
            Load(
                path: SmallFile.path(directory, name.name), name: name,
                recoveryPoint: recoveryPoint, logStartOffset: logStartOffset,
                cleanedOffset: cleanedOffset, highWatermark: highWatermark, cleanShutdown: false)
        }
    }

    public let directory: String
    /// Whether the last shutdown was clean.
    public let wasClean: Bool
    /// The broker epoch at that shutdown, if known (KIP-966).
    public let brokerEpoch: Int64?
    /// Current replicas, sorted by name.
    public let current: [Load]
    /// Replicas that are being moved here from another directory.
    public let future: [Load]
    /// Directories marked for deletion. Remove them after `file.delete.delay.ms`.
    public let deleted: [String]
    /// Replicas previously marked as stray.
    public let stray: [String]
    /// Whether the directory holds the metadata log, which the quorum opens itself.
    public let holdsMetadataLog: Bool
    /// Subdirectories that do not belong to a partition. They are not touched.
    public let unknown: [String]
    /// The partitions listed in any checkpoint, whether or not their log exists.
    public let checkpointed: Set<TopicPartition>
    /// The checkpointed high watermarks, whether or not the logs exist.
    public let highWatermarks: [TopicPartition: Offset]
    /// The errors of corrupt or unreadable checkpoints, which were treated as empty.
    public let damage: [LogDirectoryError]
    /// The paths of the files that record a damaged journal, until an operator deletes them.
    package let damagedJournals: [String]
}

/// Scans a log directory to determine which logs to open.
public enum LogDirectoryScan {
    /// The topic of the metadata log.
    public static let metadataTopic = "__cluster_metadata"
    /// The name of the tiered storage cache directory, which is not a partition.
    static let remoteIndexCache = "remote-log-index-cache"

    /// Builds the plan and deletes the clean shutdown marker, so that the next start recovers the
    /// logs if the node crashes while opening them.
    public static func plan(
        _ directory: String, in fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> LogDirectoryPlan {
        let marker = CleanShutdownFile(in: directory, fileSystem: fileSystem)
        let clean = try marker.take()
        var checkpoints = Checkpoints()
        try checkpoints.read(directory, fileSystem)
        var contents = Contents()
        try contents.scan(directory, fileSystem)

        let load = { (name: PartitionDirectoryName) in
            LogDirectoryPlan.Load(
                path: SmallFile.path(directory, name.name), name: name,
                recoveryPoint: checkpoints.recoveryPoint[name.topicPartition] ?? .zero,
                logStartOffset: checkpoints.logStart[name.topicPartition] ?? .zero,
                cleanedOffset: checkpoints.cleaner[name.topicPartition] ?? .zero,
                highWatermark: checkpoints.highWatermark[name.topicPartition] ?? .zero,
                cleanShutdown: clean != nil)
        }
        return LogDirectoryPlan(
            directory: directory, wasClean: clean != nil, brokerEpoch: clean?.brokerEpoch,
            current: contents.current.map(load), future: contents.future.map(load),
            deleted: contents.deleted, stray: contents.stray,
            holdsMetadataLog: contents.holdsMetadataLog, unknown: contents.unknown,
            checkpointed: checkpoints.names, highWatermarks: checkpoints.highWatermark,
            damage: checkpoints.damage, damagedJournals: contents.damagedJournals)
    }

    /// Returns why a sole voter must not start, if its metadata log is, or may be, in another
    /// directory than the configured one. It would start a new log, and take all its replicas for
    /// strays.
    package static func misplacedMetadata(
        in directories: [String], expected: String, _ fileSystem: any FileSystem
    ) -> String? {
        func hasLog(_ directory: String) -> Result<Bool, FileError> {
            Result { () throws(FileError) in
                try fileSystem.status(SmallFile.path(directory, "\(metadataTopic)-0")) != nil
            }
        }
        var unreadable: String?
        for directory in [expected] + directories {
            switch hasLog(directory) {
            case .success(false): continue
            case .success(true) where directory == expected: return nil
            case .success(true):
                return unreadable
                    ?? "the metadata log is in \(directory), not in \(expected); set "
                    + "metadata.log.dir=\(directory), or list that directory first in log.dirs"
            case .failure(let error):
                unreadable =
                    unreadable
                    ?? "cannot determine whether \(directory) has the metadata log: \(error). Make "
                    + "that directory readable or, if it never had the metadata log, remove it "
                    + "from log.dirs"
            }
        }
        return unreadable
    }

    /// Returns the broker epoch that proves a clean shutdown of the whole node, or `nil` unless all
    /// directories are present and agree on it (KIP-966).
    public static func provenBrokerEpoch(
        _ plans: [LogDirectoryPlan], configuredDirectories: Int
    ) -> Int64? {
        guard plans.count == configuredDirectories, let first = plans.first?.brokerEpoch,
            plans.allSatisfy({ $0.brokerEpoch == first })
        else { return nil }
        return first
    }

    private struct Checkpoints {
        var recoveryPoint: [TopicPartition: Offset] = [:]
        var logStart: [TopicPartition: Offset] = [:]
        var cleaner: [TopicPartition: Offset] = [:]
        var highWatermark: [TopicPartition: Offset] = [:]
        var damage: [LogDirectoryError] = []

        var names: Set<TopicPartition> {
            [recoveryPoint, logStart, cleaner, highWatermark].reduce(into: []) {
                $0.formUnion($1.keys)
            }
        }

        mutating func read(
            _ directory: String, _ fileSystem: any FileSystem
        ) throws(LogDirectoryError) {
            recoveryPoint = try read(.recoveryPoint, directory, fileSystem)
            logStart = try read(.logStartOffset, directory, fileSystem)
            cleaner = try read(.cleaner, directory, fileSystem)
            highWatermark = try read(.highWatermark, directory, fileSystem)
        }

        private mutating func read(
            _ kind: OffsetCheckpoint.Kind, _ directory: String, _ fileSystem: any FileSystem
        ) throws(LogDirectoryError) -> [TopicPartition: Offset] {
            do throws(LogDirectoryError) {
                return try OffsetCheckpoint(kind, in: directory, fileSystem: fileSystem).read()
            } catch {
                if case .io(let cause) = error, !cause.isUnreadable { throw error }
                damage.append(error)
                return [:]
            }
        }
    }

    private struct Contents {
        var current: [PartitionDirectoryName] = []
        var future: [PartitionDirectoryName] = []
        var deleted: [String] = []
        var stray: [String] = []
        var unknown: [String] = []
        var damagedJournals: [String] = []
        var holdsMetadataLog = false

        mutating func scan(
            _ directory: String, _ fileSystem: any FileSystem
        ) throws(LogDirectoryError) {
            do throws(FileError) {
                for name in try fileSystem.list(directory) {
                    let path = SmallFile.path(directory, name)
                    if name.hasPrefix(JournalSite.damagedPrefix) { damagedJournals.append(path) }
                    guard try fileSystem.status(path)?.isDirectory == true else { continue }
                    add(name, path)
                }
            } catch {
                throw .io(error)
            }
        }

        private mutating func add(_ name: String, _ path: String) {
            guard name != remoteIndexCache else { return }
            guard let parsed = PartitionDirectoryName(parsing: name) else {
                unknown.append(path)
                return
            }
            switch parsed.role {
            case .delete: deleted.append(path)
            case .stray: stray.append(path)
            case .future: future.append(parsed)
            case .current where parsed.topicPartition.topic == metadataTopic:
                holdsMetadataLog = true
            case .current: current.append(parsed)
            }
        }
    }
}

extension LogDirectoryPlan.Load {
    /// Describes a log that will not be opened, and whose checkpoints are therefore not read.
    package init(unopened name: PartitionDirectoryName, in directory: String) {
        self.init(
            path: SmallFile.path(directory, name.name), name: name, recoveryPoint: .zero,
            logStartOffset: .zero, cleanedOffset: .zero, highWatermark: .zero, cleanShutdown: false)
    }
}
