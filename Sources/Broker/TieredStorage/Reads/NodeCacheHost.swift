import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Provides the cache of downloaded records with the node's configs, disk, metrics and log.
final class NodeCacheHost: CacheHost {
    /// The time in ms for which the same failure is not reported again.
    private static let reportIntervalMs: Int64 = 60_000
    /// The number of consecutive failed downloads from which the store is reported as unavailable.
    private static let maxQuietFailures = 5

    private let context: TieringContext
    private let quota: RateBucket
    private var fileCount = 0
    private var failures = 0
    /// The failures that were reported since `reportedSinceMs`.
    private var reported: Set<String> = []
    private var reportedSinceMs: Int64 = 0

    init(_ context: TieringContext) {
        self.context = context
        quota = RateBucket(
            lock: context.host.makeLock(),
            seconds: Double(
                context.number(.remoteLogManagerFetchQuotaWindowNum)
                    * context.number(.remoteLogManagerFetchQuotaWindowSizeSeconds)))
    }

    /// The limits of the cache. It may use a quarter of the process's file descriptors.
    var settings: CacheSettings {
        CacheSettings(
            capacity: Int(context.number(.martletRemoteCacheBytes)),
            readAheadBytes: Int(context.number(.martletRemoteReadAheadBytes)),
            maxFiles: context.host.fileSystem.maxOpenFilesPerOperation.saturatingProduct(16))
    }

    var maxDownloads: Int { Int(context.number(.remoteLogReaderThreads)) }

    var maxBytesPerSecond: Int {
        Int(context.number(.remoteLogManagerFetchMaxBytesPerSecond))
    }

    private var rate: Int64? { maxBytesPerSecond == .max ? nil : Int64(maxBytesPerSecond) }

    private var now: ClockReading {
        let scheduler = context.scheduler
        return ClockReading(
            wallMs: scheduler.wallMs, monotonicNs: scheduler.monotonicMs * 1_000_000)
    }

    func quotaPauseMs() -> Int64? {
        guard let pause = quota.pauseMs(rate: rate, now: now) else { return nil }
        context.metrics.record(.fetchThrottle, ms: pause, now: now.wallMs)
        return pause
    }

    func fileFactory() -> @Sendable () -> Result<any StorageFile, FileError> {
        fileCount += 1
        let file = latestFile
        return { Result { () throws(FileError) in try file.create() } }
    }

    func spaceProbe() -> @Sendable () -> Int64? {
        let file = latestFile
        return { file.parent.flatMap { file.host.spareBytes(at: $0) } }
    }

    private var latestFile: CacheFile {
        CacheFile(
            directory: context.host.controller.brokerConfigs.text(.martletRemoteCacheDir),
            host: context.host, number: fileCount)
    }

    func downloadStarted(bytes: Int) { quota.use(bytes, rate: rate, now: now) }

    func downloadEnded(
        of partition: TopicPartition, _ result: Result<Int, StoreError>, elapsedMs: Int64
    ) {
        let metrics = context.metrics
        let topic = partition.topic
        metrics.count(.fetchRequests, topic: topic)
        metrics.record(.download, ms: elapsedMs, now: now.wallMs)
        switch result {
        case .success(let bytes):
            failures = 0
            metrics.count(.fetchBytes, topic: topic, by: bytes)
        case .failure(let error):
            metrics.count(.fetchErrors, topic: topic)
            // Other failures are reported if a reader needs the records.
            guard error.kind == .unavailable else { return }
            failures += 1
            if failures >= Self.maxQuietFailures { report(error, of: partition) }
        }
    }

    func loadChanged(running: Int, queued: Int) {
        context.metrics.setDownloads(running: running, limit: maxDownloads, queued: queued)
    }

    /// Reports a failed read to the operator, unless it was reported recently.
    func report(_ error: StoreError, of partition: TopicPartition) {
        if context.scheduler.monotonicMs - reportedSinceMs >= Self.reportIntervalMs {
            reported = []
            reportedSinceMs = context.scheduler.monotonicMs
        }
        let isDelay = error.kind == .unavailable
        let reason = error.description
        guard reported.insert(isDelay ? "\(partition)" : reason).inserted else { return }
        context.host.report(
            .remoteRead(
                isDelay ? .delayed(partition, reason: reason) : .failed(partition, reason: reason)))
    }
}

/// A file of the cache. It loses its name before anything is written to it, so its space is freed
/// when its last reader releases it or the process ends.
private struct CacheFile: Sendable {
    /// `martlet.remote.cache.dir`
    let directory: String?
    let host: any TierHost
    /// Counts the files of this process, from 1.
    let number: Int

    /// The file's directory; `nil` if all log directories are offline. Blocks.
    var parent: String? {
        if let directory { return directory }
        // Without a store of its own, a node must not create `remote-log-index-cache`, which its
        // next start would take as evidence of remote segments (`TieredStorageTraces`).
        let suffix = host.stores.own == nil ? "" : "/remote-log-index-cache"
        return host.onlineDirectory().map { $0 + suffix }
    }

    /// Creates the file. The first one also removes those that a crash left with a name. Blocks.
    func create() throws(FileError) -> any StorageFile {
        guard let parent else {
            throw FileError(
                operation: "open", path: "remote-log-index-cache", code: ErrorNumber.inputOutput,
                message: "all log directories are offline")
        }
        let fileSystem = host.fileSystem
        try fileSystem.createDirectory(parent)
        let prefix = "martlet-block-\(host.nodeID)-"
        if number == 1 {
            for name in try fileSystem.list(parent) where name.hasPrefix(prefix) {
                try fileSystem.removeTree("\(parent)/\(name)")
            }
        }
        // Apache Kafka deletes files with this suffix from the directory when it starts.
        let path = "\(parent)/\(prefix)\(number).tmp"
        let file = try fileSystem.open(path, .create)
        try fileSystem.removeTree(path)
        (file as? any DiscardableFile)?.allowDiscarding()
        return file
    }
}
