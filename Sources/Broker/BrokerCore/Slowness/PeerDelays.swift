import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaReplication
import KafkaWire

/// The delays of other brokers as this one observes them, and their reports (ADR 72). It runs on
/// the first event loop, and sends requests only while something is slow. Times are monotonic ms.
final class PeerDelays {
    private static let intervalMs: Int64 = 1000
    private static let timeoutMs: Int64 = 4000
    /// How long another broker's request keeps this one measuring.
    private static let interestMs: Int64 = 5000

    /// The time without records after which responses replace confirmations as the measure. It is
    /// shorter than `DelayTrend.persistenceMs`, so that past slowness withdraws no idle replica.
    private static let idleMs: Int64 = 2500

    private struct Peer {
        /// The time from sending records to the peer's next fetch.
        var confirmations = DelayTrend()
        /// The age of the records that the peer has yet to confirm.
        var unconfirmedMs: Int64 = 0
        var responses = DelayTrend()
        var report: (value: DelayReport, at: Int64)?
        /// Until when another broker needs this one to measure the peer.
        var measuredUntil = Int64.min
        /// `.max` while a request is in flight.
        var nextRequest = Int64.min

        func medianMs(now: Int64) -> Int64? {
            let isReplicating =
                unconfirmedMs > 0 || confirmations.hasSample(within: PeerDelays.idleMs, now: now)
            let trends = isReplicating ? [confirmations, responses] : [responses, confirmations]
            return trends.first { $0.hasSample(now: now) }?.medianMs
        }
    }

    private var peers: [Int32: Peer] = [:]
    private var requestedUntil = Int64.min
    var credit = ReportCredit()

    /// Returns whether another broker has recently requested this one's report.
    func isRequested(now: Int64) -> Bool { now < requestedUntil }

    /// Returns the reports that have not expired, by broker.
    func reports(now: Int64) -> [Int32: DelayReport] {
        peers.compactMapValues { peer in
            peer.report.flatMap { now - $0.at < DelayTrend.expiryMs ? $0.value : nil }
        }
    }

    /// Returns the delays that this broker observes, by broker.
    func observedMs(now: Int64) -> [Int32: Int64] {
        peers.compactMapValues { peer in peer.medianMs(now: now).map { max($0, peer.unconfirmedMs) }
        }
    }

    /// Collects the followers' confirmations, and the reports that have arrived in requests.
    func observe(_ view: BrokerView, _ limit: SlownessLimit, now: Int64) {
        let (ended, ages) = view.withdrawals.contacts.takeConfirmations(now: now)
        for (id, totals) in ended {
            peers[id, default: Peer()].confirmations.add(totals.meanMs, now: now)
        }
        for (id, report) in view.withdrawals.delays.takeReceived() {
            peers[id, default: Peer()].report = (report, now)
            requestedUntil = now + Self.interestMs
            // A starved broker would find every peer slow.
            guard !credit.isStarved(now: now) else { continue }
            // A leader with several slow followers must know whether they are slow for each other.
            for (other, ms) in report.brokerMs where ms >= limit.ms {
                peers[other, default: Peer()].measuredUntil = requestedUntil
            }
        }
        for id in Array(peers.keys) {
            peers[id]?.unconfirmedMs = ages[id] ?? 0
            if id == view.settings.nodeID.rawValue || !view.isEligible(BrokerID(id)) {
                peers[id] = nil
            }
        }
    }

    /// Returns the brokers that are slow, or that another broker considers slow.
    func suspects(_ limit: SlownessLimit, now: Int64) -> Set<Int32> {
        let found = peers.filter { _, peer in
            now < peer.measuredUntil || peer.medianMs(now: now) ?? 0 >= limit.ms
        }
        return Set(found.keys)
    }

    /// Exchanges reports with those of `brokers` that have waited the longest for it.
    func share(
        _ own: DelayReport, with brokers: Set<Int32>, _ limit: SlownessLimit, on loop: BrokerLoop,
        now: Int64
    ) {
        let view = loop.view
        let due = brokers.map { (next: peers[$0]?.nextRequest ?? .min, id: $0) }.filter {
            $0.next <= now && view.isEligible(BrokerID($0.id))
                && view.image.supportsWithdrawals(broker: $0.id)
        }
        let count = credit.take(due.count, now: now)
        guard count > 0 else { return }
        let node = view.settings.nodeID.rawValue
        let request = own.request(from: view.settings)
        for (_, id) in due.sorted(by: { $0 < $1 }).prefix(count) {
            guard let endpoint = view.endpoint(of: BrokerID(id)) else { continue }
            peers[id, default: Peer()].nextRequest = .max
            loop.sendRequest(
                BrokerID(id), at: endpoint, lane: .heartbeat, request,
                versions: ReplicaFetcher.versions, timeoutMs: Self.timeoutMs
            ) { [self] outcome, end in
                let report = responded(id, outcome, sentAt: now, now: end.monotonicMs)
                if let report { credit.record(report, to: node, slowMs: limit.ms) }
            }
        }
    }

    /// Returns the peer's report; `nil` if the request has failed.
    private func responded(_ id: Int32, _ outcome: PeerOutcome, sentAt: Int64, now: Int64)
        -> DelayReport?
    {
        peers[id]?.nextRequest = max(now, sentAt + Self.intervalMs)
        switch outcome.decoded(FetchResponse.self) {
        case .success(let response):
            let report = DelayReport(response)
            peers[id]?.responses.add(now - sentAt, now: now)
            peers[id]?.report = (report, now)
            return report
        case .failure:
            // The replica fetchers report a broken connection.
            peers[id]?.responses.add(Self.timeoutMs, now: now)
            return nil
        }
    }
}
