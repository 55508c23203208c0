import KafkaText
internal import ClientCore

/// Decides, as the leader of a group, which worker runs what (KIP-415).
///
/// Workers keep what they have. What one has too much of is revoked in one round and assigned in
/// the next, once it has stopped. What a lost worker had waits for it up to
/// `scheduled.rebalance.max.delay.ms`: a worker that comes back under the same address has it again
/// at once, and when the time is over, others get it.
struct ShareAssignor {
    struct Worker {
        let id: String
        let url: String
        /// What it runs.
        var share: WorkerShare
    }

    struct Plan {
        var given: [String: WorkerShare] = [:]
        var revoked: [String: WorkerShare] = [:]
        /// What nobody runs until a worker comes back, or the delay is over.
        var waiting = WorkerShare()
        var delay = Duration.zero
    }

    let longestDelay: Duration
    /// What each worker had after the last plan.
    private(set) var workers: [Worker] = []
    /// What lost workers had, by their addresses.
    private var lost: [String: WorkerShare] = [:]
    private var waitsUntil: ClientInstant?

    init(longestDelay: Duration) { self.longestDelay = longestDelay }

    /// Another worker has led the group: what was known may be wrong.
    mutating func forget() { self = ShareAssignor(longestDelay: longestDelay) }

    /// - Parameters:
    ///   - all: what there is to run.
    mutating func assign(
        _ members: [Worker], all: WorkerShare, now: ClientInstant
    ) -> Plan {
        let held = members.reduce(into: WorkerShare()) { $0.formUnion($1.share) }
        noteLost(members, held: held, all: all)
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
        let given = plan.given.values.reduce(into: WorkerShare()) { $0.formUnion($1) }
        assign(
            all.subtracting(held).subtracting(plan.waiting).subtracting(given), to: &next, &plan)
        if plan.waiting.isEmpty { balance(&next, held: members, &plan) }
        workers = next
        return plan
    }

    /// What more than one worker claims to run.
    private func doubles(_ members: [Worker]) -> WorkerShare {
        var seen = WorkerShare()
        return members.reduce(into: WorkerShare()) { doubles, member in
            doubles.formUnion(member.share.intersection(seen))
            seen.formUnion(member.share)
        }
    }

    private mutating func noteLost(_ members: [Worker], held: WorkerShare, all: WorkerShare) {
        let present = Set(members.map(\.id))
        for worker in workers where !present.contains(worker.id) {
            lost[worker.url, default: WorkerShare()].formUnion(worker.share)
        }
        lost = lost.mapValues { $0.intersection(all).subtracting(held) }.filter { !$1.isEmpty }
    }

    private mutating func waitForLost(_ plan: inout Plan, _ now: ClientInstant) {
        guard !lost.isEmpty else {
            waitsUntil = nil
            return
        }
        let end = waitsUntil ?? now + longestDelay
        guard now < end else {
            lost = [:]
            waitsUntil = nil
            return
        }
        waitsUntil = end
        plan.waiting = lost.values.reduce(into: WorkerShare()) { $0.formUnion($1) }
        plan.delay = end - now
    }

    private func give(_ share: WorkerShare, to worker: inout Worker, _ plan: inout Plan) {
        worker.share.formUnion(share)
        plan.given[worker.id, default: WorkerShare()].formUnion(share)
    }

    private func revoke(_ share: WorkerShare, from worker: inout Worker, _ plan: inout Plan) {
        guard !share.isEmpty else { return }
        worker.share.subtract(share)
        plan.revoked[worker.id, default: WorkerShare()].formUnion(share)
    }

    /// Each to the worker that has the fewest.
    private func assign(_ share: WorkerShare, to next: inout [Worker], _ plan: inout Plan) {
        for name in share.connectors.sortedByBytes() {
            let place = next.indices.min {
                next[$0].share.connectors.count < next[$1].share.connectors.count
            }
            if let place { give(WorkerShare(connectors: [name]), to: &next[place], &plan) }
        }
        for task in share.tasks.sorted() {
            let place = next.indices.min {
                next[$0].share.tasks.count < next[$1].share.tasks.count
            }
            if let place { give(WorkerShare(tasks: [task]), to: &next[place], &plan) }
        }
    }

    /// Takes from workers that have more than their part.
    private func balance(_ next: inout [Worker], held: [Worker], _ plan: inout Plan) {
        let old = Dictionary(held.map { ($0.id, $0.share) }, uniquingKeysWith: { $1 })
        for (index, count) in surplus(next.map(\.share.connectors.count)) {
            let own = next[index].share.intersection(old[next[index].id] ?? WorkerShare())
                .connectors
            let share = WorkerShare(connectors: UTF8Set(own.sortedByBytes().suffix(count)))
            revoke(share, from: &next[index], &plan)
        }
        for (index, count) in surplus(next.map(\.share.tasks.count)) {
            let own = next[index].share.tasks.intersection(old[next[index].id]?.tasks ?? [])
            revoke(WorkerShare(tasks: Set(own.sorted().suffix(count))), from: &next[index], &plan)
        }
    }

    /// How many each has too many, so that in the end no two differ by more than one.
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
