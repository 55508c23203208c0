import KafkaText

/// The `sticky` task assignor (KIP-1071), which balances tasks while minimizing movement.
///
/// An active task stays with its member if possible, or else goes to a member with a copy of its
/// state, or else to the least loaded process. Standby tasks follow the same rules, but never go to
/// a process that already has the task.
struct StickyTaskAssignor {
    struct Member {
        let id: String
        let process: String
        /// The member's current tasks.
        let tasks: StreamsTasks
        /// The reported offsets of the task state on the member's disk.
        let offsets: [StreamsTask: Int64]
    }

    private let parts: UTF8Dictionary<StreamsTopics.Part>
    private let standbys: Int
    private let members: [Member]
    private var processes: UTF8Dictionary<Load> = [:]
    private var loads: UTF8Dictionary<Int> = [:]
    private var result: UTF8Dictionary<StreamsTasks>
    /// The per-member quotas for active tasks and for all tasks.
    private var activeQuota: Quota
    private var quota: Quota
    private let previous: [StreamsTask: Member]
    private let copies: [StreamsTask: [Member]]

    /// The load of one process.
    private struct Load {
        var members: [String] = []
        var tasks: Set<StreamsTask> = []
        var count = 0
        var value: Double { Double(count) / Double(members.count) }
    }

    /// An equal share of the remaining tasks for each member that has not yet filled its quota.
    private struct Quota {
        var tasks: Int
        var members: Int
        var share: Int { members == 0 ? 0 : (tasks + members - 1) / members }

        /// Records that a member now has `count` tasks. If that fills its quota, the remaining
        /// tasks are shared among the other members.
        mutating func record(_ count: Int) {
            guard count == share else { return }
            members -= 1
            tasks -= count
        }
    }

    /// Prepares an assignment of the subtopologies' tasks to `members`.
    ///
    /// - Parameter standbys: The number of standby replicas of each stateful task.
    init(_ parts: UTF8Dictionary<StreamsTopics.Part>, standbys: Int, _ members: [Member]) {
        self.parts = parts
        self.standbys = standbys
        self.members = members
        let active = parts.values.reduce(0) { $0 + Int($1.taskCount) }
        let stateful = parts.values.reduce(0) { $0 + ($1.isStateful ? Int($1.taskCount) : 0) }
        activeQuota = Quota(tasks: active, members: members.count)
        quota = Quota(tasks: active + stateful * standbys, members: members.count)
        result = UTF8Dictionary(members.map { ($0.id, StreamsTasks()) })
        for member in members {
            processes[member.process, default: Load()].members.append(member.id)
            loads[member.id] = 0
        }
        previous = Dictionary(
            members.flatMap { member in member.tasks.active.map { ($0, member) } },
            uniquingKeysWith: { $1 })
        copies = Self.copies(members)
    }

    /// Returns the members that have state for each task: standbys before members with leftover
    /// state on disk, and the highest offset first within each.
    private static func copies(_ members: [Member]) -> [StreamsTask: [Member]] {
        var found: [StreamsTask: [(member: Member, isStandby: Bool, offset: Int64)]] = [:]
        for member in members {
            for task in member.tasks.standby {
                found[task, default: []].append((member, true, member.offsets[task] ?? 0))
            }
            for (task, offset) in member.offsets where !member.tasks.standby.contains(task) {
                found[task, default: []].append((member, false, offset))
            }
        }
        return found.mapValues { candidates in
            candidates.sorted { a, b in
                a.isStandby == b.isStandby ? a.offset > b.offset : a.isStandby
            }.map(\.member)
        }
    }

    /// Returns the tasks of each member.
    mutating func assign() -> UTF8Dictionary<StreamsTasks> {
        guard !members.isEmpty else { return [:] }
        assignActive()
        if standbys > 0 { assignStandbys() }
        return result
    }

    private func tasks(where isWanted: (StreamsTopics.Part) -> Bool) -> [StreamsTask] {
        parts.filter { isWanted($0.value) }.flatMap { id, part in
            (0..<part.taskCount).map { StreamsTask(subtopology: id, partition: $0) }
        }
    }

    private static func byPartition(_ a: StreamsTask, _ b: StreamsTask) -> Bool {
        (a.partition, UTF8Key(a.subtopology)) < (b.partition, UTF8Key(b.subtopology))
    }

    // MARK: Active tasks

    private mutating func assignActive() {
        var left: [StreamsTask] = []
        for task in tasks(where: { _ in true }).sorted(by: Self.byPartition) {
            if let member = previous[task], isBelow(activeQuota, member) {
                give(task, to: member, isActive: true)
            } else {
                left.append(task)
            }
        }
        left.removeAll { task in
            guard let member = leastLoaded(copies[task] ?? []), isBelow(activeQuota, member) else {
                return false
            }
            give(task, to: member, isActive: true)
            return true
        }
        for task in left.sorted() { assignToLeastLoaded(task, isActive: true) }
    }

    private func isBelow(_ quota: Quota, _ member: Member) -> Bool {
        loads[member.id, default: 0] < quota.share
    }

    // MARK: Standbys

    private mutating func assignStandbys() {
        var left: [(task: StreamsTask, copies: Int)] = []
        for task in tasks(where: \.isStateful).sorted(by: Self.byPartition).reversed() {
            var missing = standbys
            while missing > 0, let member = keeper(of: task) {
                give(task, to: member, isActive: false)
                missing -= 1
            }
            if missing > 0 { left.append((task, missing)) }
        }
        for (task, missing) in left.sorted(by: { $0.task > $1.task }) {
            for _ in 0..<missing where !assignToLeastLoaded(task, isActive: false) { break }
        }
    }

    /// Returns a member that had the task or a copy of its state and can accept it as a standby.
    private func keeper(of task: StreamsTask) -> Member? {
        func mayTake(_ member: Member) -> Bool {
            processes[member.process]?.tasks.contains(task) == false && isBelow(quota, member)
        }
        if let member = previous[task], mayTake(member) { return member }
        let others = (copies[task] ?? []).filter {
            processes[$0.process]?.tasks.contains(task) == false
        }
        return leastLoaded(others).flatMap { mayTake($0) ? $0 : nil }
    }

    // MARK: Loads

    /// Returns the first of the least loaded members.
    private func leastLoaded(_ members: [Member]) -> Member? {
        var best: Member?
        for member in members {
            guard let known = best else {
                best = member
                continue
            }
            let isLighter =
                load(of: member) < load(of: known)
                && loads[member.id, default: 0] < loads[known.id, default: 0]
            if isLighter { best = member }
        }
        return best
    }

    private func load(of member: Member) -> Double { processes[member.process]?.value ?? 0 }

    private mutating func give(_ task: StreamsTask, to member: Member, isActive: Bool) {
        give(task, to: member.id, in: member.process, isActive: isActive)
    }

    /// Assigns a task to a member of the least loaded process that does not have it yet.
    ///
    /// - Returns: Whether there was such a process.
    @discardableResult
    private mutating func assignToLeastLoaded(_ task: StreamsTask, isActive: Bool) -> Bool {
        let free = processes.filter { !$0.value.tasks.contains(task) }
        guard
            let process = free.min(by: {
                ($0.value.value, UTF8Key($0.key)) < ($1.value.value, UTF8Key($1.key))
            }),
            let member = process.value.members.min(by: {
                (loads[$0] ?? 0, UTF8Key($0)) < (loads[$1] ?? 0, UTF8Key($1))
            })
        else { return false }
        give(task, to: member, in: process.key, isActive: isActive)
        return true
    }

    private mutating func give(
        _ task: StreamsTask, to member: String, in process: String, isActive: Bool
    ) {
        let count = loads[member, default: 0] + 1
        loads[member] = count
        processes[process]?.count += 1
        processes[process]?.tasks.insert(task)
        if isActive {
            result[member]?.active.insert(task)
            activeQuota.record(count)
        } else {
            result[member]?.standby.insert(task)
        }
        quota.record(count)
    }
}
