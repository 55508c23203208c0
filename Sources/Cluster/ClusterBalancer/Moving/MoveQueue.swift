import ClusterController
import NodeStatus

/// The moves of one plan that have not started. Only a window at its front is examined, so a step
/// is short for a plan of any size.
struct MoveQueue: Sendable {
    private struct Entry: Sendable {
        let planned: PlannedMove
        var attempts = 0
    }

    private static let windowSize = 1000
    /// The steps in which a move may fail to start before it is left to the next plan.
    private static let maxAttempts = 5
    /// The number of copies that one broker receives, or sends, at the same time.
    static let maxCopiesPerBroker = 5
    /// The number of replicas of all moves in a step, which must fit into a config value.
    private static let maxReplicasPerStep = 600

    private var window: [Entry] = []
    private var rest: ArraySlice<PlannedMove>
    /// The copying that the waiting moves need.
    private(set) var work = CopyWork()
    /// The moves that have left the queue because they have started.
    private(set) var startedCount = 0
    /// The distinct reasons of all moves of the plan.
    let reasons: [MoveReason]

    /// Visits every move.
    init(_ moves: [PlannedMove] = []) {
        rest = moves[...]
        reasons = MoveReason.allCases.filter { reason in moves.contains { $0.move.reason == reason }
        }
        for planned in moves { work.add(planned.size, of: planned.move, from: planned.source) }
        refill()
    }

    var count: Int { window.count + rest.count }
    var isEmpty: Bool { window.isEmpty }

    /// Returns the first moves.
    func prefix(_ count: Int) -> [PlannedMove] { window.prefix(count).map(\.planned) }

    private mutating func refill() {
        while window.count < Self.windowSize, let next = rest.popFirst() {
            window.append(Entry(planned: next))
        }
    }

    /// Removes the moves that have started, and those that cannot start any more.
    mutating func update(_ image: MetadataImage) {
        var kept: [Entry] = []
        for entry in window {
            let move = entry.planned.move
            let replicas = image[move.partition]?.replicas
            if replicas == move.from, entry.attempts < Self.maxAttempts {
                kept.append(entry)
                continue
            }
            if replicas == move.to || move.isRunning(in: image) { startedCount += 1 }
            work.add(-entry.planned.size, of: move, from: entry.planned.source)
        }
        window = kept
        refill()
    }

    /// Returns the first moves that fit beside the running ones, and counts an attempt for each.
    mutating func select(
        besides running: [BalancerMove], _ image: MetadataImage, limit: Int
    ) -> [PlannedMove] {
        var copies = CopyCounts(running, image)
        var replicas = running.reduce(0) { $0 + $1.to.count }
        var selected: [PlannedMove] = []
        for index in window.indices where running.count + selected.count < limit {
            let planned = window[index].planned
            guard replicas == 0 || replicas + planned.move.to.count <= Self.maxReplicasPerStep,
                copies.busiest(for: planned.move, image) < Self.maxCopiesPerBroker
            else { continue }
            copies.add(planned.move, image)
            replicas += planned.move.to.count
            window[index].attempts += 1
            selected.append(planned)
        }
        return selected
    }
}

/// The number of copies that each broker sends and receives.
struct CopyCounts {
    private var sent: [Int32: Int] = [:]
    private var received: [Int32: Int] = [:]

    init(_ moves: [BalancerMove], _ image: MetadataImage) {
        for move in moves { add(move, image) }
    }

    mutating func add(_ move: BalancerMove, _ image: MetadataImage) {
        guard let leader = image[move.partition]?.leader else { return }
        for broker in move.added {
            sent[leader, default: 0] += 1
            received[broker, default: 0] += 1
        }
    }

    /// Returns the highest count among a move's source and destinations; 0 if it copies nothing.
    func busiest(for move: BalancerMove, _ image: MetadataImage) -> Int {
        let fromLeader = image[move.partition].flatMap { sent[$0.leader] } ?? 0
        return move.added.map { max(fromLeader, received[$0] ?? 0) }.max() ?? 0
    }
}

/// The bytes that each broker must still send and receive.
struct CopyWork: Sendable {
    private var sent: [Int32: Int64] = [:]
    private var received: [Int32: Int64] = [:]
    private(set) var totalBytes: Int64 = 0

    /// Adds `bytes`, which may be negative, for each new replica of a move.
    mutating func add(_ bytes: Int64, of move: BalancerMove, from source: Int32) {
        for broker in move.added { add(bytes, from: source, to: broker) }
    }

    mutating func add(_ bytes: Int64, from source: Int32, to destination: Int32) {
        sent[source, default: 0] += bytes
        received[destination, default: 0] += bytes
        totalBytes += bytes
    }

    /// Estimates the duration, which the busiest broker or the number of parallel moves limits.
    func seconds(at bytesPerSecond: Int64, parallelMoves: Int) -> Int64 {
        let busiest = max(sent.values.max() ?? 0, received.values.max() ?? 0)
        return max(busiest, totalBytes / Int64(parallelMoves)) / max(1, bytesPerSecond)
    }
}
