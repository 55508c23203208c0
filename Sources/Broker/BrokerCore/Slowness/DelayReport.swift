import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import PartitionCells

/// The delays that one broker observes, in ms (ADR 72).
///
/// Brokers exchange reports in a Fetch request without partitions, and its response. Other
/// implementations respond to that request without a report.
struct DelayReport: Equatable {
    /// The `rack_id` that marks the request.
    static let marker = "martlet.delays"
    /// The maximum number of brokers in a report. Further ones are omitted.
    static let maxBrokers = 1024
    /// The key under which the disk is listed among the brokers.
    private static let diskKey: Int32 = -1

    /// The duration of a sync in the slowest log directory; `nil` if it is unknown.
    var diskMs: Int64?
    /// By broker, how long it takes to confirm records or, without any, to respond.
    var brokerMs: [Int32: Int64] = [:]

    private var entries: [(key: Int32, ms: Int64)] {
        let slowest = brokerMs.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        return (diskMs.map { [(Self.diskKey, $0)] } ?? [])
            + slowest.prefix(Self.maxBrokers).map { ($0.key, $0.value) }
    }

    private mutating func add(_ key: Int32, ms: Int64) {
        let ms = min(max(0, ms), Int64(Int32.max))
        if key == Self.diskKey {
            diskMs = ms
            return
        }
        if brokerMs.count < Self.maxBrokers { brokerMs[key] = ms }
    }

    /// Returns the request that carries this report.
    func request(from settings: BrokerSettings) -> FetchRequest {
        var request = FetcherSession().closingRequest(node: settings.nodeID, settings.replication)
        request.rackID = Self.marker
        // A receiver without support ignores these, whereas it would count errors for `topics`.
        request.forgottenTopicsData = entries.map {
            .init(topicID: .zero, partitions: [$0.key, Int32(clamping: $0.ms)])
        }
        return request
    }

    /// The response that carries this report.
    var response: FetchResponse {
        let partitions = entries.map {
            FetchResponse.PartitionData(partitionIndex: $0.key, highWatermark: $0.ms)
        }
        return FetchResponse(responses: [.init(topicID: .zero, partitions: partitions)])
    }
}

extension DelayReport {
    init(_ request: FetchRequest) {
        for entry in request.forgottenTopicsData where entry.partitions.count == 2 {
            add(entry.partitions[0], ms: Int64(entry.partitions[1]))
        }
    }

    init(_ response: FetchResponse) {
        for entry in response.responses.first?.partitions ?? [] {
            add(entry.partitionIndex, ms: entry.highWatermark)
        }
    }
}

/// Passes reports between the first event loop and the loops that receive requests. Any thread may
/// use it.
final class DelayInbox: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.
    private let lock: any PartitionLock
    private var received: [Int32: DelayReport] = [:]
    private var own: (report: DelayReport, at: Int64)?

    init(lock: any PartitionLock) { self.lock = lock }

    /// Sets this broker's report as of `now` (monotonic ms).
    func publish(_ report: DelayReport, now: Int64) { lock.locked { own = (report, now) } }

    /// Removes and returns the reports that other brokers have sent.
    func takeReceived() -> [Int32: DelayReport] { lock.locked { exchange(&received, with: [:]) } }

    /// Stores a broker's report, and returns this broker's, which is empty unless it is recent.
    fileprivate func swap(_ report: DelayReport, of broker: Int32, now: Int64) -> DelayReport {
        lock.locked {
            received[broker] = report
            guard let own, now - own.at < SyncMonitor.slowMs else { return DelayReport() }
            return own.report
        }
    }
}

extension FetchHandler {
    /// Responds to the report of a broker that is authorized to fetch as a follower.
    func exchangeDelays(_ request: FetchRequest, with broker: BrokerID, _ context: RequestContext) {
        guard loop.view.image.brokers[broker.rawValue] != nil else {
            return loop.respond(FetchResponse(), to: context)
        }
        let own = loop.view.withdrawals.delays.swap(
            DelayReport(request), of: broker.rawValue, now: context.now.monotonicMs)
        loop.emit(.wake([WaitTicket.withdrawals]))
        loop.respond(own.response, to: context)
    }
}
