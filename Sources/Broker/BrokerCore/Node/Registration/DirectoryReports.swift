import KafkaProtocol
import KafkaWire
import LogStorage

/// The failed and cordoned log directories, which heartbeats report to the controller.
final class DirectoryReports {
    private let directories: NodeDirectories
    /// The ids of failed directories. Every heartbeat lists all of them.
    private var lost: [KafkaUUID] = []
    /// Whether `cordoned.log.dirs` was set, in which case heartbeats list those directories.
    private var listsCordons = false
    /// The number of directory losses and cordon changes, and how many of them the controller has
    /// received.
    private var version = 0
    private var acknowledgedVersion = 0
    /// The failures that the controller has not acknowledged, with their times in monotonic ms.
    private var unreported: [(path: String, atMs: Int64, version: Int)] = []

    init(_ directories: NodeDirectories) { self.directories = directories }

    /// Whether there is a change that the controller has not acknowledged.
    var isPending: Bool { version != acknowledgedVersion }
    var unreportedLoss: (path: String, atMs: Int64)? { unreported.first.map { ($0.path, $0.atMs) } }

    /// Records that a directory has failed.
    func recordLoss(of directory: KafkaUUID, at path: String, nowMs: Int64) {
        lost.append(directory)
        version += 1
        unreported.append((path, nowMs, version))
    }

    /// Keeps new partitions out of exactly these directories; `*` stands for all (KIP-1066).
    func cordon(_ paths: [String]) {
        let wanted = Set(
            paths.contains("*") ? directories.all.map(\.path) : paths.map(directories.path))
        guard Set(directories.all.filter(\.isCordoned).map(\.path)) != wanted else { return }
        directories.cordon(wanted)
        listsCordons = true
        version += 1
    }

    /// Lists the directories in a heartbeat. Returns the version to pass to `acknowledge`.
    func add(to request: inout BrokerHeartbeatRequest) -> Int {
        request.offlineLogDirs = lost
        if listsCordons {
            request.cordonedLogDirs = directories.all.filter(\.isCordoned).compactMap(\.id).sorted()
        }
        return version
    }

    /// Records that the controller has accepted a heartbeat.
    func acknowledge(_ version: Int) {
        acknowledgedVersion = version
        unreported.removeAll { $0.version <= version }
    }
}
