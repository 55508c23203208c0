import LogStorage
import RemoteLog

/// The remote store of a `--tiers` world, which outlives the nodes.
///
/// As with S3, requests are slow and may fail, and a write or deletion may take effect although it
/// failed, also long afterwards or after its writer's process has ended.
final class SimulatedStore {
    /// How a request ends.
    private enum Fate {
        case success
        /// It fails without effect.
        case rejected
        /// It takes effect, perhaps in part, and then fails.
        case lostResponse
        /// It times out, and then takes effect.
        case late
    }

    private unowned let world: SimulatedWorld
    private let plan: TierPlan
    let draws: Draws
    let memory = MemoryStore()
    private(set) var journal = StoreJournal()
    /// The writes and deletions that have yet to take effect, by the number of their request.
    private var pending: [Int: StoreRequest] = [:]
    private var requestCount = 0
    /// The number of outages that currently affect each node.
    var outages: [Int32: Int] = [:]
    /// The nodes that do not see the real store, until the faults end.
    var wrongViews: [Int32: WrongView] = [:]
    /// Called once, when a node has sent a write or deletion of a partition's object. Returns the
    /// time for which that request stalls, in ms.
    var onNextChange: ((SimulatedNode) -> Int64)?

    /// The time after which an unanswered request fails, and that after which it may still take
    /// effect, in ms.
    private static let timeoutMs: ClosedRange<Int64> = 100...1500
    private static let latenessMs: ClosedRange<Int64> = 1...4000
    private static let failure = StoreOutcome.failure(
        StoreError(.unavailable, "the simulated store returned status 503 or timed out"))

    init(_ world: SimulatedWorld, _ plan: TierPlan) {
        self.world = world
        self.plan = plan
        draws = Draws(seed: world.options.seed ^ 0x5702_E5EE)
    }

    /// The writes and deletions that have yet to take effect, oldest first.
    var changesInFlight: [StoreRequest] { pending.sorted { $0.key < $1.key }.map(\.value) }
    /// The number of `changesInFlight`.
    var pendingChanges: Int { pending.count }

    /// Starts a request, and calls `then` in the node's process, unless that has ended.
    func send(
        _ request: StoreRequest, from node: SimulatedNode, then: @escaping (StoreOutcome) -> Void
    ) {
        let generation = node.generation
        let respond = { [self] (outcome: StoreOutcome, delay: Int64) in
            node.after(delay, generation) { [self] in
                if case .failure = outcome { world.tierCounts.count(.failedRequest) }
                then(Self.receive(outcome, of: request))
            }
        }
        node.after(latency(), generation) { [self] in
            do throws(StoreError) {
                transmit(try Self.detached(request), from: node, respond)
            } catch {
                record(request, from: node, error.description)
                respond(.failure(error), 0)
            }
        }
    }

    /// Returns the time that a request or response takes, in ns.
    private func latency() -> Int64 {
        let base = draws.draw(100...plan.latencyMs * 500) * 1000
        return !world.isHealed && draws.chance(2) ? base + draws.draw(1...800) * 1_000_000 : base
    }

    private func fate(for node: SimulatedNode) -> Fate {
        guard !world.isHealed, outages[node.id, default: 0] > 0 || draws.chance(plan.errorPercent)
        else { return .success }
        return draws.pick([.rejected, .rejected, .lostResponse, .late]) ?? .rejected
    }

    private func transmit(
        _ request: StoreRequest, from node: SimulatedNode,
        _ respond: @escaping (StoreOutcome, Int64) -> Void
    ) {
        let fate = fate(for: node)
        let generation = node.generation
        var delay = latency()
        if fate == .rejected || (fate != .success && !request.isChange) {
            record(request, from: node, "fails")
            let timeout = draws.chance(70) ? 0 : draws.draw(Self.timeoutMs) * 1_000_000
            return respond(Self.failure, delay + timeout)
        }
        if fate == .late {
            let timeout = draws.draw(Self.timeoutMs) * 1_000_000
            record(request, from: node, "times out")
            respond(Self.failure, timeout)
            delay = timeout + draws.draw(Self.latenessMs) * 1_000_000
        }
        if request.isChange, !request.concernsCluster, let fault = onNextChange {
            onNextChange = nil
            delay += fault(node) * 1_000_000
        }
        requestCount += 1
        let number = requestCount
        if request.isChange { pending[number] = request }
        world.scheduler.after(delay) { [self] in
            pending[number] = nil
            let isLate = fate == .late || node.generation != generation
            let outcome = apply(request, from: node, fate, isLate: isLate)
            if fate != .late { respond(fate == .success ? outcome : Self.failure, latency()) }
        }
    }

    private func apply(
        _ request: StoreRequest, from node: SimulatedNode, _ fate: Fate, isLate: Bool
    ) -> StoreOutcome {
        if !world.isHealed, let outcome = wrongViews[node.id]?.perform(request, beside: memory) {
            record(request, from: node, "in a wrong view")
            return outcome
        }
        var request = request
        if case .delete(let keys) = request, fate != .success {
            request = .delete(keys.filter { _ in draws.chance(70) })
        }
        var removed: [String] = []
        if case .delete(let keys) = request { removed = keys.filter { memory.objects[$0] != nil } }
        let outcome = memory.perform(request)
        var remark = isLate ? "takes effect late" : fate == .success ? "" : "loses its response"
        if case .failure(let error) = outcome { remark = error.description }
        record(request, from: node, remark)
        switch request {
        case .put(let key, _):
            if isLate { world.tierCounts.count(.lateWrite) }
            if ClusterObjects([.init(key: key, size: 0)]).points.last?.sequence ?? 0 > 0 {
                world.tierCounts.count(.point)
            }
            world.tierChecker?.written(key)
        case .delete:
            if isLate { world.tierCounts.count(.lateDeletion) }
            world.tierChecker?.deleted(removed)
        case .get(let key, _) where key.hasSuffix(".log"): world.tierCounts.count(.download)
        default: break
        }
        return outcome
    }

    private func record(_ request: StoreRequest, from node: SimulatedNode, _ remark: String) {
        let entry = StoreJournal.Entry(request, from: node, remark: remark)
        journal.entries.append(entry)
        world.trace.record(world.scheduler.now, entry.description)
    }

    // MARK: The node's files

    /// Returns a request that no longer depends on the node's files.
    private static func detached(_ request: StoreRequest) throws(StoreError) -> StoreRequest {
        switch request {
        case .put(let key, let parts): .put(key, [.bytes(try MemoryStore.content(of: parts))])
        case .download(let key, let range, _, _): .get(key, range)
        default: request
        }
    }

    /// Writes the bytes of a download to the node's file.
    private static func receive(_ outcome: StoreOutcome, of request: StoreRequest) -> StoreOutcome {
        guard case .download(_, _, let file, let position) = request,
            case .success(.bytes(let bytes)) = outcome
        else { return outcome }
        do throws(FileError) {
            // Safe because `UInt8` has no padding.
            try unsafe file.write(bytes.span.bytes, at: position)
            return .success(.done)
        } catch {
            return .failure(StoreError(.localFile, error.description))
        }
    }
}
