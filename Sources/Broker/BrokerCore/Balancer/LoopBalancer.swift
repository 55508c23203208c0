import BrokerMetrics
import ClusterBalancer
import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaWire
import NodeStatus
import PartitionCells

/// An event loop's part of the balancer (ADR 95). Every loop measures its produce requests, and the
/// first one hosts the agent. A loop creates it when its view first has a `BalancerView`.
final class LoopBalancer: BalancerHost {
    private static let loadTimeoutMs: Int64 = 5000

    private unowned let loop: BrokerLoop
    private let board: BalancerBoard
    private lazy var agent = loop.index == 0 ? BalancerAgent(host: self) : nil
    /// Every callback sets it before it runs.
    private var now = ClockReading(wallMs: 0, monotonicNs: 0)
    private var isWakePending = false
    /// The produce requests so far, at the last measurement.
    private var measured: (requests: Int, ms: Double)?
    /// Whether moves have been in progress since then; `nil` while the balancer is off.
    private var isMoving: Bool?
    /// Only the timer with this number measures.
    private var timer = 0

    init(_ loop: BrokerLoop, _ board: BalancerBoard) {
        self.loop = loop
        self.board = board
    }

    /// Follows the loop's new view, as soon as the time is known.
    func viewChanged() {
        guard loop.view.balancer != nil || isMoving != nil, !exchange(&isWakePending, with: true)
        else { return }
        let ticket = loop.delayed.whenWoken { [self] _, now in
            self.now = now
            isWakePending = false
            if loop.view.balancer?.hasMoves != isMoving { measure() }
            agent?.metadataChanged()
        }
        loop.emit(.wake([ticket]))
    }

    private func measure() {
        let produce = loop.meter.metrics[RequestKind(apiKey: APIKey.produce.rawValue)]
        let total = (requests: produce?.count ?? 0, ms: produce?.totalMilliseconds(in: .total) ?? 0)
        if let measured, let isMoving {
            board.add(total.requests - measured.requests, total.ms - measured.ms, isMoving, nowMs)
        }
        measured = total
        isMoving = loop.view.balancer?.hasMoves
        timer += 1
        guard let isMoving else { return }
        let settings = BalancerSettings(controller)
        after(ms: isMoving ? settings.pollMs : settings.intervalMs) { [self, timer] in
            if timer == self.timer { measure() }
        }
    }

    // MARK: BalancerHost

    var controller: Controller { loop.view.controller }
    var nowMs: Int64 { now.monotonicMs }

    /// Returns a callback of the loop that records the time.
    private func timed<Value>(_ then: @escaping (Value) -> Void) -> (Value, ClockReading) -> Void {
        { [self] value, now in
            self.now = now
            then(value)
        }
    }

    func after(ms: Int64, _ body: @escaping () -> Void) {
        loop.after(ms, now: now, timed { _ in body() })
    }

    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
    ) {
        loop.inBackground({ _ in work() }, then: timed(then))
    }

    func load(of broker: Int32, _ scope: BrokerLoad.Scope, then: @escaping ([String]) -> Void) {
        let view = loop.view
        if broker == view.settings.nodeID.rawValue {
            return inBackground(
                { [nowMs] in view.load(scope, nowMs: nowMs).entries.map(\.value) }, then: then)
        }
        guard let endpoint = view.remote(broker) else { return after(ms: 0) { then([]) } }
        let request = DescribeConfigsRequest(
            status: StatusKey.brokerLoad.keys([scope.rawValue]), of: broker)
        let handle = timed { (outcome: PeerOutcome) in
            // The agent reports a missing response as a problem.
            let response = try? outcome.decoded(DescribeConfigsResponse.self).get()
            then(response?.results.first?.configs.compactMap(\.value) ?? [])
        }
        loop.sendRequest(
            BrokerID(broker), at: endpoint, lane: .balancer, request, timeoutMs: Self.loadTimeoutMs,
            then: handle)
    }

    func submit(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?) -> Void
    ) {
        loop.submitSteps(request, then: timed(then))
    }

    func publish(_ status: BalancerStatus?) { board.status = status }

    func log(_ text: String, isProblem: Bool) {
        loop.emit(.report(.balancer(isProblem ? .problem(text) : .progress(text))))
    }
}
