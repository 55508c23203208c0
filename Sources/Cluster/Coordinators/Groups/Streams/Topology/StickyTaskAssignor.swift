import KafkaText

/// Shares an application's tasks out: evenly, and where they were (KIP-1071, `sticky`).
///
/// Active tasks stay with their members, else go to whoever has a copy of their state, else to the
/// process with the least load. Standbys follow by the same rules, never to a process that has the
/// task already.
struct StickyTaskAssignor {
    struct Member {
        let id: String
        let process: String
        /// What it has now.
        let tasks: StreamsTasks
        /// How far it has the state of tasks on its disk, by what it has reported.
        let offsets: [StreamsTask: Int64]
    }

    private let parts: UTF8Dictionary<StreamsTopics.Part>
    private let standbys: Int
    private let members: [Member]
    private var processes: UTF8Dictionary<Load> = [:]
    private var loads: UTF8Dictionary<Int> = [:]
    private var result: UTF8Dictionary<StreamsTasks>
    /// How many more tasks a member takes before it has its share, of active ones and of all.
    private var activeQuota: Quota
    private var quota: Quota
    private let previous: [StreamsTask: Member]
    private let copies: [StreamsTask: [Member]]

    /// Of one process.
    private struct Load {
        var members: [String] = []
        var tasks: Set<StreamsTask> = []
        var count = 0
        var value: Double { Double(count) / Double(members.count) }
    }

    /// A share of tasks, equal for all members that have yet to get theirs.
    private struct Quota {
        var tasks: Int
        var members: Int
        var share: Int { members == 0 ? 0 : (tasks + members - 1) / members }

        /// A member has `count` tasks now.
        mutating func note(_ count: Int) {
            guard count == share else { return }
            members -= 1
            tasks -= count
        }
    }

    /// - Parameter standbys: how many copies each task with state has beside the active one.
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

    /// Who has state of each task, whoever is furthest first: standbys, then leftovers on disk.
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

    /// The tasks of each member.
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
        for task in left.sorted() { giveToLeastLoaded(task, isActive: true) }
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
            for _ in 0..<missing where !giveToLeastLoaded(task, isActive: false) { break }
        }
    }

    /// Who had the task, or a copy of it, and takes a standby now.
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

    /// The first of the least loaded.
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

    /// Gives a task to a member of the process with the least load that has it not yet.
    ///
    /// - Returns: whether there was one.
    @discardableResult
    private mutating func giveToLeastLoaded(_ task: StreamsTask, isActive: Bool) -> Bool {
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
            activeQuota.note(count)
        } else {
            result[member]?.standby.insert(task)
        }
        quota.note(count)
    }
}
