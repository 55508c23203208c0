import BlockingAdmin
import Foundation
import KafkaConfig
import NodeStatus

/// The tables of a process, queued for turns on its threads in the order of their due times.
///
/// Sendable: `condition` guards the properties and the entries, except for an entry's `run`, which
/// belongs to the thread that has taken the entry.
final class TableQueue: @unchecked Sendable {
    /// One table. Times are monotonic, in ms.
    final class Entry {
        let topic: String
        /// `nil` once the table is no longer assigned.
        var order: TableOrders.Order?
        var progress: TableProgress
        var view: TopicView?
        var dueMs: Int64
        /// When the current turn started.
        var takenMs: Int64?
        /// How often, and when next, the topic's end offsets are queried.
        var poll: (everyMs: Int64, nextMs: Int64) = (1000, 0)
        var run: TableRun?

        init(topic: String, node: Int32) {
            self.topic = topic
            dueMs = Clocks.monotonic
            progress = TableProgress(table: topic, node: node)
        }

        /// Requests a turn, which follows the current one if there is one.
        func wake() { dueMs = min(dueMs, Clocks.monotonic) }
    }

    /// The length of a turn in ms from which the table is reported as failing.
    private static let stuckMs: Int64 = 600_000

    private let condition = NSCondition()
    private let node: Int32
    private let threads: Int
    private var entries: [String: Entry] = [:]
    /// The last progress of the tables that were closed since the last call of `progress`.
    private var closed: [String: TableProgress] = [:]
    private var isStopped = false

    init(node: Int32, threads: Int) {
        self.node = node
        self.threads = threads
    }

    private func locked<Value>(_ body: () -> Value) -> Value {
        condition.lock()
        defer { condition.unlock() }
        return body()
    }

    /// Replaces the assignment.
    func assign(_ orders: [String: TableOrders.Order]) {
        locked {
            guard !isStopped else { return }
            for topic in orders.keys where entries[topic] == nil {
                entries[topic] = Entry(topic: topic, node: node)
            }
            for entry in entries.values where entry.order != orders[entry.topic] {
                entry.order = orders[entry.topic]
                entry.wake()
                // The table's next turn reports invalid configs.
                let configs = entry.order?.configs ?? [:]
                guard let settings = try? TableSettings(topic: entry.topic, configs: configs) else {
                    continue
                }
                entry.progress.rename(settings.fullName)
                entry.poll = (min(max(settings.commitIntervalMs / 2, 100), 1000), 0)
            }
            condition.broadcast()
        }
    }

    /// Closes all tables, and waits for that until the deadline.
    func stop(timeoutMs: Int) {
        let deadline = Deadline(milliseconds: timeoutMs)
        locked {
            isStopped = true
            for entry in entries.values {
                entry.order = nil
                entry.dueMs = 0
            }
            condition.broadcast()
            while !entries.isEmpty, !deadline.hasPassed { wait(ms: 100) }
        }
    }

    /// Waits until a table is due, and returns it with its order and view.
    func take() -> (entry: Entry, order: TableOrders.Order?, view: TopicView?) {
        locked {
            while true {
                // Failing tables may wait for timeouts, so they get only half of the threads.
                let failing = entries.values.count { $0.takenMs != nil && $0.isFailing }
                let next = entries.values.lazy
                    .filter { $0.takenMs == nil && (failing < self.threads / 2 || !$0.isFailing) }
                    .min { $0.dueMs < $1.dueMs }
                let now = Clocks.monotonic
                guard let next, next.dueMs <= now else {
                    wait(ms: min(next?.dueMs ?? .max, now + 10_000) - now)
                    continue
                }
                next.takenMs = now
                next.dueMs = .max
                // Another thread must now watch for the next table that is due.
                condition.signal()
                return (next, next.order, next.view)
            }
        }
    }

    private func wait(ms: Int64) {
        _ = condition.wait(until: Date(timeIntervalSinceNow: Double(ms) / 1000))
    }

    /// Ends a turn, and returns the result of `update`.
    ///
    /// - Parameter dueMs: when the table needs its next turn.
    func finish<Value>(_ entry: Entry, dueMs: Int64, _ update: (Entry) -> Value) -> Value {
        locked {
            let result = update(entry)
            entry.takenMs = nil
            entry.dueMs = min(entry.dueMs, max(dueMs, Clocks.monotonic))
            if entry.order == nil, entry.run == nil {
                entries[entry.topic] = nil
                closed[entry.topic] = entry.progress
                condition.broadcast()
            }
            return result
        }
    }

    /// Returns the topics whose ends must be queried now, and when the next ones must.
    func takeDuePolls() -> (topics: [String], nextMs: Int64) {
        locked {
            let now = Clocks.monotonic
            let due = entries.values.filter { $0.poll.nextMs <= now }
            // Multiples of the interval put the topics into the same requests.
            for entry in due {
                entry.poll.nextMs = (now / entry.poll.everyMs + 1) * entry.poll.everyMs
            }
            return (due.map(\.topic), entries.values.map(\.poll.nextMs).min() ?? now + 1000)
        }
    }

    /// Keeps new views, and wakes the tables whose topics have changed.
    func update(_ views: [String: TopicView]) {
        locked {
            for (topic, view) in views {
                guard let entry = entries[topic] else { continue }
                if view.ends != entry.view?.ends || view.topic != entry.view?.topic {
                    entry.wake()
                    condition.signal()
                }
                entry.observe(view)
            }
        }
    }

    /// Returns the progress of the assigned tables by topic.
    var progress: [String: TableProgress] {
        locked {
            entries.mapValues { entry in
                var progress = entry.progress
                guard let start = entry.takenMs, Clocks.monotonic - start > Self.stuckMs else {
                    return progress
                }
                let error = "One step has taken over ten minutes. Check the warehouse's storage."
                _ = progress.set(.failing, error: error, now: Clocks.wall)
                return progress
            }
        }
    }

    /// Removes and returns the last progress of the tables that have been closed.
    func takeClosed() -> [String: TableProgress] {
        locked { exchange(&closed, with: [:]).filter { entries[$0.key] == nil } }
    }
}

extension TableQueue.Entry {
    fileprivate var isFailing: Bool { progress.status.state == .failing }

    /// Keeps a view, unless it is older than the current one.
    func observe(_ new: TopicView?) {
        guard let new, new.askedMs >= view?.askedMs ?? .min else { return }
        view = new
        progress.update(ends: new.ends, now: Clocks.wall)
    }
}
