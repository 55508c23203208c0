internal import ClientCore
import KafkaText

/// The leader's incremental cooperative assignor of connectors and tasks (KIP-415).
///
/// Assignments are sticky. Excess work is revoked in one rebalance and assigned in the next, after
/// it has stopped. A lost worker's work stays unassigned for up to
/// `scheduled.rebalance.max.delay.ms`. If a worker returns with the same URL, it gets that work
/// back immediately; otherwise others get it after the delay.
struct ConnectAssignor {
    struct Worker {
        let id: String
        let url: String
        /// The worker's connectors and tasks.
        var share: WorkSet
    }

    struct Plan {
        var given: [String: WorkSet] = [:]
        var revoked: [String: WorkSet] = [:]
        /// The connectors and tasks of departed workers. They stay unassigned until their worker
        /// returns or `scheduled.rebalance.max.delay.ms` expires.
        var waiting = WorkSet()
        var delay = Duration.zero
    }

    let maxDelay: Duration
    /// The workers and their assignments after the last rebalance that this leader computed.
    private(set) var workers: [Worker] = []
    /// The connectors and tasks of workers that have left the group, by the worker's URL.
    private var lost: [String: WorkSet] = [:]
    private var waitsUntil: ClientInstant?

    init(maxDelay: Duration) { self.maxDelay = maxDelay }

    /// Resets the state, which may be stale after another worker has been the leader.
    mutating func forget() { self = ConnectAssignor(maxDelay: maxDelay) }

    /// - Parameters:
    ///   - all: all configured connectors and tasks.
    mutating func assign(
        _ members: [Worker], all: WorkSet, now: ClientInstant
    ) -> Plan {
        let held = members.reduce(into: WorkSet()) { $0.formUnion($1.share) }
        recordLostWork(members, held: held, all: all)
        var plan = Plan()
        var next = members.sorted { $0.id < $1.id }
        for index in next.indices {
            revoke(next[index].share.subtracting(all), from: &next[index], &plan)
            revoke(next[index].share.intersection(doubles(members)), from: &next[index], &plan)
        }
        let known = Set(workers.map(\.id))
        for index in next.indices where !known.contains(next[index].id) {
            if let share = lost.removeValue(forKey: next[index].url) {
                give(share, to: &next[index], &plan)
            }
        }
        waitForLost(&plan, now)
        let given = plan.given.values.reduce(into: WorkSet()) { $0.formUnion($1) }
        assign(
            all.subtracting(held).subtracting(plan.waiting).subtracting(given), to: &next, &plan)
        if plan.waiting.isEmpty { balance(&next, held: members, &plan) }
        workers = next
        return plan
    }

    /// Returns the connectors and tasks that more than one worker reports as its own.
    private func doubles(_ members: [Worker]) -> WorkSet {
        var seen = WorkSet()
        return members.reduce(into: WorkSet()) { doubles, member in
            doubles.formUnion(member.share.intersection(seen))
            seen.formUnion(member.share)
        }
    }

    private mutating func recordLostWork(_ members: [Worker], held: WorkSet, all: WorkSet) {
        let present = Set(members.map(\.id))
        for worker in workers where !present.contains(worker.id) {
            lost[worker.url, default: WorkSet()].formUnion(worker.share)
        }
        lost = lost.mapValues { $0.intersection(all).subtracting(held) }.filter { !$1.isEmpty }
    }

    private mutating func waitForLost(_ plan: inout Plan, _ now: ClientInstant) {
        guard !lost.isEmpty else {
            waitsUntil = nil
            return
        }
        let end = waitsUntil ?? now + maxDelay
        guard now < end else {
            lost = [:]
            waitsUntil = nil
            return
        }
        waitsUntil = end
        plan.waiting = lost.values.reduce(into: WorkSet()) { $0.formUnion($1) }
        plan.delay = end - now
    }

    private func give(_ share: WorkSet, to worker: inout Worker, _ plan: inout Plan) {
        worker.share.formUnion(share)
        plan.given[worker.id, default: WorkSet()].formUnion(share)
    }

    private func revoke(_ share: WorkSet, from worker: inout Worker, _ plan: inout Plan) {
        guard !share.isEmpty else { return }
        worker.share.subtract(share)
        plan.revoked[worker.id, default: WorkSet()].formUnion(share)
    }

    /// Assigns each connector and task to the worker that has the fewest.
    private func assign(_ share: WorkSet, to next: inout [Worker], _ plan: inout Plan) {
        for name in share.connectors.sortedByBytes() {
            let place = next.indices.min {
                next[$0].share.connectors.count < next[$1].share.connectors.count
            }
            if let place { give(WorkSet(connectors: [name]), to: &next[place], &plan) }
        }
        for task in share.tasks.sorted() {
            let place = next.indices.min {
                next[$0].share.tasks.count < next[$1].share.tasks.count
            }
            if let place { give(WorkSet(tasks: [task]), to: &next[place], &plan) }
        }
    }

    /// Revokes connectors and tasks from workers that run more than an even share. The next
    /// rebalance assigns them to other workers.
    private func balance(_ next: inout [Worker], held: [Worker], _ plan: inout Plan) {
        let old = Dictionary(held.map { ($0.id, $0.share) }, uniquingKeysWith: { $1 })
        for (index, count) in surplus(next.map(\.share.connectors.count)) {
            let own = next[index].share.intersection(old[next[index].id] ?? WorkSet())
                .connectors
            let share = WorkSet(connectors: UTF8Set(own.sortedByBytes().suffix(count)))
            revoke(share, from: &next[index], &plan)
        }
        for (index, count) in surplus(next.map(\.share.tasks.count)) {
            let own = next[index].share.tasks.intersection(old[next[index].id]?.tasks ?? [])
            revoke(WorkSet(tasks: Set(own.sorted().suffix(count))), from: &next[index], &plan)
        }
    }

    /// Returns each overloaded worker's excess, such that final loads differ by at most one.
    private func surplus(_ loads: [Int]) -> [(index: Int, count: Int)] {
        guard !loads.isEmpty else { return [] }
        let (base, rest) = loads.reduce(0, +).quotientAndRemainder(dividingBy: loads.count)
        let order = loads.indices.sorted { (loads[$1], $0) < (loads[$0], $1) }
        return order.enumerated().compactMap { place, index in
            let count = loads[index] - (place < rest ? base + 1 : base)
            return count > 0 ? (index, count) : nil
        }
    }
}
