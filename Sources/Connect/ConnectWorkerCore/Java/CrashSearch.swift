/// Finds the connector or task instance that keeps ending a JVM (ADR 90). Times are monotonic, in
/// ms.
///
/// After repeated exits, the instances start in groups, each once the previous one has run for a
/// trial period. An exit splits the group on trial, whose halves start first in the next JVM. Only
/// an instance that was on trial by itself is convicted.
package struct CrashSearch: Sendable {
    /// Identifies an instance across JVMs. A newer one has a higher number.
    package typealias Instance = Int

    /// Why a JVM has exited.
    package enum Cause: Sendable {
        /// It crashed, ran out of memory, or a plugin ended it.
        case crash
        /// It was killed, or it hung. An operator or the host may be the reason.
        case signal
        /// The reason is known, and is not a running instance.
        case unrelated
    }

    /// After this time without an exit, earlier exits no longer count. It covers several commits.
    package static let stableMs: Int64 = 180_000
    /// The limits of the trial period.
    package static let trialLimitsMs: ClosedRange<Int64> = 10_000...300_000
    /// The score at which an instance is convicted.
    private static let convictingScore = 6

    /// Whether each instance is a task.
    private var instances: [Instance: Bool] = [:]
    private var lastInstance = 0
    private var scores: [Instance: Int] = [:]
    private var exitsInARow = 0
    private var isSearching = false
    /// Whether a search has begun since the last conviction, and in this row of exits.
    private var hasSearched = false
    private var trialMs = trialLimitsMs.lowerBound
    /// The groups that have passed their trial in this JVM.
    private var passed: [[Instance]] = []
    /// The group on trial. Outside a search, it has all instances that have started in this JVM.
    private var trial: [Instance] = []
    /// The groups that must not start yet, in order.
    private var waiting: [[Instance]] = []
    /// The instances that have started in this JVM, and the time of the latest start.
    private var started: Set<Instance> = []
    private var lastStart: Int64?
    /// Since when this JVM has run instances without a search.
    private var calmSince: Int64?

    /// Creates the state of a worker whose JVM has not exited.
    package init() {}

    /// Adds an instance, which keeps its number until `remove`.
    package mutating func add(isTask: Bool) -> Instance {
        lastInstance += 1
        instances[lastInstance] = isTask
        return lastInstance
    }

    /// Removes an instance. If it is on trial, it still shares the blame for this JVM's exit.
    package mutating func remove(_ instance: Instance) {
        instances[instance] = nil
        scores[instance] = nil
        waiting = existing(waiting)
        guard !isSearching else { return }
        trial.removeAll { $0 == instance }
        started.remove(instance)
    }

    /// Returns whether an instance has been found to end the JVM, and must fail.
    package func isConvicted(_ instance: Instance) -> Bool {
        scores[instance, default: 0] >= Self.convictingScore
    }

    /// Returns whether an instance must wait for its trial.
    package func holds(_ instance: Instance) -> Bool { waiting.contains { $0.contains(instance) } }

    /// Records that an instance starts in the current JVM. A new one joins the group on trial.
    package mutating func start(_ instance: Instance, at now: Int64) {
        guard started.insert(instance).inserted else { return }
        if !trial.contains(instance) { trial.append(instance) }
        lastStart = now
        calmSince = calmSince ?? now
    }

    /// Ends a trial whose time is over or whose instances are gone, and begins the next.
    package mutating func advance(to now: Int64) {
        guard isSearching else { return }
        let isOver = lastStart.map { now - $0 >= trialMs } ?? false
        guard isOver || existing([trial]).isEmpty else { return }
        passed.append(trial)
        guard waiting.isEmpty else {
            trial = waiting.removeFirst()
            lastStart = nil
            return
        }
        isSearching = false
        trial = existing(passed).flatMap { $0 }
        passed = []
        calmSince = now
    }

    /// Records the exit of the current JVM, and chooses the instances that start first in the next.
    package mutating func exited(_ cause: Cause, at now: Int64) {
        var groups = isSearching ? [trial] + waiting + passed : []
        if cause != .unrelated, let lastStart {
            groups =
                isSearching
                ? narrow(cause, after: now - lastStart) : count(cause, after: now - lastStart, now)
        }
        waiting = existing(groups)
        isSearching = !waiting.isEmpty
        trial = isSearching ? waiting.removeFirst() : []
        passed = []
        started = []
        lastStart = nil
        calmSince = nil
    }

    /// Counts an exit outside a search. Returns the groups of a new search, if one is due.
    private mutating func count(_ cause: Cause, after ranMs: Int64, _ now: Int64) -> [[Instance]] {
        if now - (calmSince ?? now) >= Self.stableMs {
            exitsInARow = 0
            hasSearched = false
            scores = [:]
            trialMs = Self.trialLimitsMs.lowerBound
        }
        exitsInARow += 1
        guard exitsInARow >= cause.exitsBeforeSearch else { return [] }
        // If a search has found nothing, its trials were too short.
        lengthenTrial(to: max(ranMs + ranMs / 2, hasSearched ? 2 * trialMs : 0))
        hasSearched = true
        let suspects = ordered(trial)
        return [Array(suspects.prefix(1)), Array(suspects.dropFirst())]
    }

    /// Blames the group on trial for an exit. Returns the groups for the next JVM.
    private mutating func narrow(_ cause: Cause, after ranMs: Int64) -> [[Instance]] {
        lengthenTrial(to: ranMs + ranMs / 2)
        let others = waiting + passed
        guard trial.count == 1, let suspect = trial.first, instances[suspect] != nil else {
            let suspects = ordered(trial)
            let half = (suspects.count + 1) / 2
            return [Array(suspects[..<half]), Array(suspects[half...])] + others
        }
        scores[suspect, default: 0] += cause.score(isAlone: passed.isEmpty)
        if isConvicted(suspect) {
            exitsInARow = 0
            hasSearched = false
            // Another task of its connector may have the same fault, so the search continues.
            return [others.flatMap { $0 }]
        }
        // The cause may be an instance that has passed a trial that was too short.
        if !passed.isEmpty { lengthenTrial(to: 2 * trialMs) }
        return [trial] + others
    }

    private mutating func lengthenTrial(to wantedMs: Int64) {
        trialMs = min(max(trialMs, wantedMs), Self.trialLimitsMs.upperBound)
    }

    /// Returns the likeliest causes first: tasks before connectors, and new ones before old ones.
    private func ordered(_ group: [Instance]) -> [Instance] {
        let newestFirst = group.sorted(by: >)
        return newestFirst.filter { instances[$0] == true }
            + newestFirst.filter { instances[$0] == false }
    }

    private func existing(_ groups: [[Instance]]) -> [[Instance]] {
        groups.map { $0.filter { instances[$0] != nil } }.filter { !$0.isEmpty }
    }
}

extension CrashSearch.Cause {
    /// The number of exits in a row that starts a search.
    fileprivate var exitsBeforeSearch: Int { self == .crash ? 2 : 5 }

    /// The weight of an exit as evidence against the only instance on trial.
    ///
    /// - Parameter isAlone: false if instances that had passed their trial were running too.
    fileprivate func score(isAlone: Bool) -> Int {
        (self == .crash ? 2 : 1) * (isAlone ? 3 : 1)
    }
}
