import BlockingAdmin
import Foundation
import KafkaConfig
import Logging
import MartletClient
import NodeStatus
import Synchronization
import TableWriterCore

/// Writes the tables that a node assigns to this process (ADR 68), until the process exits.
///
/// A few threads take the tables in turns. One more queries the end offsets of all topics together,
/// so that an idle table needs no thread and no request of its own. Two others report to the node
/// and to the cluster, each without waiting for the other.
package final class TableService: Sendable {
    /// The number of threads for tables. Turns also wait for I/O, so there are at least four.
    private static let threads = min(max(ProcessInfo.processInfo.activeProcessorCount, 4), 8)
    /// How long the last commits may delay the exit, in ms.
    private static let closeTimeoutMs = 5000

    private struct Channel {
        /// The last status that the node has received, by topic.
        var sent: [String: TableStatus] = [:]
        var active: Set<String> = []
        var reportsActivity = false
    }

    private let context: TableContext
    private let queue: TableQueue
    private let send: @Sendable (TableReport) -> Void
    private let channel = Mutex(Channel())
    private let reports: Mutex<GroupReports>
    private let changed = DispatchSemaphore(value: 0)
    private let assigned = DispatchSemaphore(value: 0)

    /// Starts the threads.
    ///
    /// - Parameter send: passes a report to the node. It is called at least every two seconds.
    package init(
        _ context: TableContext, send: @escaping @Sendable (TableReport) -> Void
    ) throws(ClientError) {
        self.context = context
        self.send = send
        queue = TableQueue(node: context.nodeID, threads: Self.threads)
        let reporting = try TopicQueries(context.network, log: context.log)
        reports = Mutex(GroupReports(reporting, warehouse: context.warehouse))
        for _ in 0..<Self.threads {
            let queries = try TopicQueries(context.network, log: context.log)
            Self.loop("table-writer") { self.takeTurn(queries) }
        }
        let queries = try TopicQueries(context.network, log: context.log)
        Self.loop("table-watcher") { self.watch(queries) }
        Self.loop("table-reporter") { self.report() }
        Self.loop("table-status") {
            self.sendStatuses()
            Clocks.pause(milliseconds: 2000)
        }
    }

    private static func loop(_ name: String, _ body: @escaping @Sendable () -> Void) {
        let thread = Thread { while true { body() } }
        thread.name = name
        thread.stackSize = 8 << 20
        thread.start()
    }

    /// Replaces the assignment. A table that is no longer in it commits its records first.
    package func assign(_ orders: TableOrders) {
        channel.withLock { $0.reportsActivity = orders.reportsActivity }
        queue.assign(orders.tables)
        assigned.signal()
        changed.signal()
    }

    /// Commits the tables' records, as far as that is quick, and stores their last reports.
    package func stop() {
        // The lock keeps the reporter from dropping the tables that are closed.
        reports.withLock { reports in
            queue.stop(timeoutMs: Self.closeTimeoutMs)
            do { try reports.store(reports.removeDisabled(queue.takeClosed())) } catch {
                context.log.warning("cannot report on the tables: \(error.cause)")
            }
        }
    }

    // MARK: Turns

    private func takeTurn(_ queries: TopicQueries) {
        let (entry, order, view) = queue.take()
        setActive(true, entry.topic)
        var dueMs = Int64.max
        var problem = order?.suspension.map { (TableStatus.State.failing, $0) }
        var settings: TableSettings?
        do throws(ConfigError) {
            if let order, problem == nil {
                settings = try TableSettings(topic: entry.topic, configs: order.configs)
            }
        } catch { problem = (.stopped, "\(error)") }
        var run = entry.run
        if let settings {
            let current = run ?? TableRun(topic: entry.topic, settings, context, queries)
            current.reconfigure(settings)
            run = current
            dueMs = current.turn(view, queries)
        } else {
            run?.close(queries)
        }
        entry.run = settings == nil ? nil : run
        let (error, status, old, isNews) = queue.finish(entry, dueMs: dueMs) { entry in
            let old = entry.progress
            let now = Clocks.wall
            entry.observe(run?.view)
            var error = run.flatMap {
                entry.progress.update($0.writer.status, readError: $0.readError, now: now)
            }
            if let problem { error = entry.progress.set(problem.0, error: problem.1, now: now) }
            return (error, entry.progress.status, old.status, entry.progress.differs(from: old))
        }
        setActive(false, entry.topic)
        log(status, after: old, newError: error)
        if isNews || order == nil { changed.signal() }
    }

    /// Logs a table's new error or doubt, and its first bad records.
    private func log(_ status: TableStatus, after old: TableStatus, newError: String?) {
        if let newError {
            let event = status.state == .stopped ? "table-stopped" : "table-error"
            context.log.warning(
                "table \(status.table) is \(status.state.rawValue): \(newError)",
                metadata: ["event": .string(event)])
        }
        if let doubt = status.doubt, doubt != old.doubt {
            context.log.warning(
                "table \(status.table): \(doubt)", metadata: ["event": "table-doubt"])
        }
        guard status.badRecords > 0, old.badRecords == 0 else { return }
        context.log.warning(
            """
            table \(status.table) lacks records that could not become rows; query its error table, \
            which has \(status.badRecords) of them with their errors
            """, metadata: ["event": "table-bad-records"])
    }

    private func setActive(_ isActive: Bool, _ topic: String) {
        channel.withLock {
            guard $0.reportsActivity else { return }
            if isActive { $0.active.insert(topic) } else { $0.active.remove(topic) }
            send(TableReport(active: Array($0.active)))
        }
    }

    // MARK: Watching and reporting

    private func watch(_ queries: TopicQueries) {
        let (topics, nextMs) = queue.takeDuePolls()
        // Without a recent view, each writer queries its topic itself and reports the error.
        if !topics.isEmpty, let views = try? queries.views(of: topics) {
            queue.update(views.compactMapValues { try? $0.get() })
        }
        _ = assigned.wait(timeout: .now() + .milliseconds(Int(nextMs - Clocks.monotonic)))
    }

    private func sendStatuses() {
        channel.withLock { channel in
            let statuses = queue.progress.mapValues(\.status)
            let new = statuses.filter { channel.sent[$0.key] != $0.value }
            channel.sent = statuses
            send(TableReport(statuses: new.mapValues(\.json)))
        }
    }

    private func report() {
        _ = changed.wait(timeout: .now() + .seconds(5))
        while changed.wait(timeout: .now()) == .success {}
        sendStatuses()
        do {
            try reports.withLock { reports in
                try reports.store(queue.progress)
                // The new writer of a table that has moved reports on it.
                _ = try reports.removeDisabled(queue.takeClosed())
            }
            Clocks.pause(milliseconds: 100)
        } catch {
            context.log.warning(
                "cannot report on the tables in group \(TableStatus.group): \(error.cause)")
            Clocks.pause(milliseconds: 5000)
        }
    }
}
