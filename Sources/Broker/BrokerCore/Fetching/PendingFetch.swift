import KafkaProtocol
import Replication

/// A fetch that waits for more bytes.
final class PendingFetch {
    let session: FetchSession
    let isIncremental: Bool
    let keepsSession: Bool
    let request: FetchRequest
    let reader: FetchReader
    /// Whoever asks as a follower may not.
    var isForbidden = false
    /// The partitions' leaders have been told where the follower is.
    var hasReported = false
    /// The partitions that wake it, unless its session is watched.
    var waitingOn: [PartitionCell] = []
    /// The partitions that it has read to the end but for what is acknowledged and not synced, and
    /// whether it has waited for that sync.
    var unsynced: [PartitionCell] = []
    var hasAwaitedSync = false
    /// So many ms it may wait for that, however little it has asked to wait.
    static let graceMs: Int64 = 20
    /// The client's quota; how long it has to wait because of it, and bytes that it may get.
    var limit: ClientLimit?
    var throttleMs: Int32 = 0
    var quotaBytes = Int.max
    /// Waits for the disk; nothing else wakes it.
    var isWarming = false
    /// How often it has waited for the disk.
    var warmings = 0

    init(
        session: FetchSession, isIncremental: Bool, keepsSession: Bool, request: FetchRequest,
        reader: FetchReader
    ) {
        self.session = session
        self.isIncremental = isIncremental
        self.keepsSession = keepsSession
        self.request = request
        self.reader = reader
    }

    /// Longest wait for the sync of acknowledged records, in ms.
    var mostMsForSync: Int64 {
        min(max(Self.graceMs, Int64(request.maxWaitMs)), BrokerLoop.mostMsUntilReadable)
    }

    /// Whether it waits long enough for the wake of a record that was acknowledged before it came.
    var waitsForWakes: Bool { request.minBytes > 0 && request.maxWaitMs >= Self.graceMs }

    func cancel(_ ticket: WaitTicket) {
        for cell in waitingOn { cell.locked { $0.cancelAwaitData(ticket: ticket) } }
        waitingOn.clear()
    }
}
