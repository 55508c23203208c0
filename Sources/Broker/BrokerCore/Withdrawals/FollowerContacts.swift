import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import PartitionCells

/// When this broker last received a Fetch request from each other broker, and how long each takes
/// to confirm records. Any thread may use it. All times are monotonic ms.
final class FollowerContacts: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.
    private let lock: any PartitionLock
    private var times: [Int32: Int64] = [:]
    private var silence: Int64?
    /// By follower, since when its next fetch has been due after a response with records.
    private var due: [Int32: Int64] = [:]
    private var confirmations: [Int32: DelayTotals] = [:]

    /// The least rate at which a healthy follower receives and stores records.
    private static let bytesPerMs = 10_000

    init(lock: any PartitionLock) { self.lock = lock }

    /// Records a request from a registered broker.
    func record(_ broker: BrokerID, in view: BrokerView, now: Int64) {
        lock.locked {
            silence = nil
            if times.updateValue(now, forKey: broker.rawValue) == nil,
                view.image.brokers[broker.rawValue] == nil
            {
                times[broker.rawValue] = nil
            }
        }
    }

    /// Records a response with `bytes` of records, which the follower's next fetch confirms.
    func recordSent(bytes: Int, to broker: BrokerID, now: Int64) {
        let start = now + Int64(bytes / Self.bytesPerMs)
        lock.locked {
            let id = broker.rawValue
            if times[id] != nil, due[id] == nil { due[id] = start }
        }
    }

    /// Records a follower's fetch. Returns the delay of the confirmation, if it is one.
    func recordConfirmation(by broker: BrokerID, now: Int64) -> Int64? {
        lock.locked {
            guard let start = due.removeValue(forKey: broker.rawValue) else { return nil }
            confirmations[broker.rawValue, default: DelayTotals()].add(max(0, now - start))
            return max(0, now - start)
        }
    }

    /// Returns the confirmations since the last call, and the ages of the missing ones.
    func takeConfirmations(now: Int64) -> (ended: [Int32: DelayTotals], agesMs: [Int32: Int64]) {
        lock.locked { (exchange(&confirmations, with: [:]), due.mapValues { max(0, now - $0) }) }
    }

    /// When a waiting leader last found all brokers silent; `nil` if a request has arrived since.
    var lastSilence: Int64? { lock.locked { silence } }

    /// Sets `lastSilence` unless a request has arrived since `start`. Returns whether it changed.
    func recordSilence(since start: Int64, now: Int64) -> Bool {
        lock.locked {
            times.values.allSatisfy { $0 < start } && exchange(&silence, with: now) != now
        }
    }

    /// Returns the time of the last request from any of `brokers`; `.min` if there was none.
    func latest(of brokers: [Int32]) -> Int64 {
        lock.locked { brokers.reduce(.min) { max($0, times[$1] ?? .min) } }
    }
}

/// Sends empty Fetch requests, which show another broker that this one can reach it.
final class ContactRequests {
    private static let intervalMs: Int64 = 1000
    private static let timeoutMs: Int64 = 4000

    /// When each broker may get the next request (monotonic ms).
    private var next: [BrokerID: Int64] = [:]

    /// Sends a request unless one is in flight or has just completed.
    func send(to broker: BrokerID, on loop: BrokerLoop, now: ClockReading) {
        let view = loop.view
        guard now.monotonicMs >= next[broker] ?? .min, let endpoint = view.endpoint(of: broker),
            view.image.supportsWithdrawals(broker: broker.rawValue)
        else { return }
        next[broker] = .max
        let request = FetcherSession().closingRequest(
            node: view.settings.nodeID, view.settings.replication)
        // Only the receiver draws a conclusion, so the outcome is irrelevant.
        loop.sendRequest(
            broker, at: endpoint, lane: .heartbeat, request, versions: ReplicaFetcher.versions,
            timeoutMs: Self.timeoutMs
        ) { [self] _, now in next[broker] = now.monotonicMs + Self.intervalMs }
    }
}

/// Measures how long a leader has waited for its followers without a request from any of them, and
/// withdraws it after `limitMs`. Times are monotonic ms.
struct FollowerSilence {
    static let limitMs: Int64 = 8000
    /// The time between two checks. A late check counts no more, because the delay is the leader's.
    static let stepMs: Int64 = 2000

    private var lastCheck: Int64?
    private var silentMs: Int64 = 0

    /// Whether `check` must run again within `stepMs`.
    var isMeasuring: Bool { lastCheck != nil }

    /// Returns whether the ISR must not shrink yet, because a follower may have to take over. The
    /// caller holds the partition's lock.
    mutating func check(
        _ replica: PartitionReplica, _ key: ReplicaKey, on loop: BrokerLoop, now: Int64
    ) -> Bool {
        let view = loop.view
        let settings = loop.view.settings.replication
        let limitMs = max(Self.limitMs, 2 * Int64(settings.waitMaxMs))
        let applies = replica.awaitsFollowers && settings.maxLagMs >= limitMs + Self.stepMs
        let followers = applies ? view.expectedFollowers(of: key) : []
        // If a single follower is silent, the fault may be its own, and a shrink may suffice.
        guard followers.count >= (replica.minInSyncReplicas > 1 ? 1 : 2) else {
            self = FollowerSilence()
            return false
        }
        guard let previous = exchange(&lastCheck, with: now) else { return true }
        guard view.withdrawals.contacts.latest(of: followers) < previous else {
            silentMs = 0
            return false
        }
        // Checks are aligned to whole seconds, so rounding removes their jitter.
        silentMs += min((now / 1000 - previous / 1000) * 1000, Self.stepMs)
        if silentMs >= limitMs / 2,
            view.withdrawals.contacts.recordSilence(since: now - limitMs / 2, now: now)
        {
            loop.emit(.wake([WaitTicket.withdrawals]))
        }
        if silentMs >= limitMs {
            loop.emit(.wake(view.withdrawals.set(.unreachable, isOn: true, for: key)))
        }
        return silentMs < limitMs + 2 * Self.stepMs
    }
}

extension BrokerView {
    /// Returns the other active brokers with a replica of the partition. Returns none if one of
    /// them sends no `ContactRequests`, because its silence then proves nothing.
    func expectedFollowers(of key: ReplicaKey) -> [Int32] {
        let others = (partition(key)?.replicas ?? []).filter {
            $0 != settings.nodeID.rawValue && isEligible(BrokerID($0))
        }
        return others.allSatisfy(image.supportsWithdrawals(broker:)) ? others : []
    }
}
