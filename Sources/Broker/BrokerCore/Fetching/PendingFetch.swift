import KafkaProtocol
import KafkaReplication
import PartitionCells

/// The state of a Fetch request, kept while it waits for `minBytes`, a sync, a prefetch or a
/// download.
final class PendingFetch {
    let session: FetchSession
    let isIncremental: Bool
    let keepsSession: Bool
    let request: FetchRequest
    let reader: FetchReader
    /// Whether the requester fetches as a follower without being authorized to.
    var isForbidden = false
    /// Whether this request's fetch offsets have already been recorded as the follower's progress,
    /// so that a retry of the delayed fetch does not record them again.
    var hasReported = false
    /// Whether the fetch waits as a `QuietPoll`, which must end once its session is not quiet.
    var isQuietPoll = false
    /// The partitions with which the delayed fetch is registered for a wake-up. Empty if its
    /// session tracks partition changes itself.
    var waitingOn: [PartitionCell] = []
    /// The partitions read to the end except for records that are acknowledged but not synced, and
    /// whether the fetch has already waited for that sync.
    var unsynced: [PartitionCell] = []
    var hasAwaitedSync = false
    /// The time in ms that a fetch may wait for acknowledged records to be synced to disk, even if
    /// its `maxWaitMs` is shorter.
    static let graceMs: Int64 = 20
    /// The client's quota, the resulting throttle time, and the number of bytes that the quota
    /// allows.
    var limit: ClientLimit?
    var throttleMs: Int32 = 0
    var quotaBytes = Int.max
    /// Whether the fetch is waiting for a prefetch from disk; nothing else wakes it then.
    var isWarming = false
    /// The number of times the fetch has waited for a prefetch.
    var warmings = 0
    /// The reads of offsets that are only in the remote store; `nil` if there are none.
    var remote: RemoteFetch?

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
    var maxSyncWaitMs: Int64 {
        min(max(Self.graceMs, Int64(request.maxWaitMs)), ReadableWait.maxWaitMs)
    }

    /// Whether the fetch is a long poll (`minBytes` above 0 and `maxWaitMs` of at least `graceMs`),
    /// and so waits long enough to be woken for a record that was acknowledged before it arrived.
    var waitsForWakes: Bool { request.minBytes > 0 && request.maxWaitMs >= Self.graceMs }

    func cancel(_ ticket: WaitTicket) {
        for cell in waitingOn { cell.locked { $0.cancelAwaitData(ticket: ticket) } }
        waitingOn.clear()
    }
}
