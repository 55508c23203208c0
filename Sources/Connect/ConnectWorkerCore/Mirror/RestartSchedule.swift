package import KafkaWire

/// Decides when `connect-mirror-maker` restarts a failed connector or task. The delay doubles with
/// each failure, and returns to the first one after a run of `stableMs`. Times are monotonic, in
/// ms.
package struct RestartSchedule: Sendable {
    /// A connector, or one of its tasks.
    package struct Run: Sendable, Hashable {
        package let connector: String
        /// Nil for the connector itself.
        package let task: Int?

        package init(_ connector: String, task: Int? = nil) {
            self.connector = connector
            self.task = task
        }
    }

    private enum State {
        case failed(restartAt: Int64)
        case restarted(at: Int64)
    }

    /// The delays before the restarts, from 1 s to 1 min.
    package static let backoff = Backoff(first: 1000, longest: 60_000)
    /// How long a restarted run must not fail for its failures to be forgotten.
    package static let stableMs: Int64 = 300_000

    private var runs: [Run: (failures: Int, state: State)] = [:]

    package init() {}

    /// Returns those of the failed runs that the caller must restart now, in the given order.
    package mutating func due(failed: [Run], now: Int64) -> [Run] {
        runs = runs.filter { run, entry in
            switch entry.state {
            // It has been replaced or has moved to another process, if it is no longer failed.
            case .failed: failed.contains(run)
            case .restarted(let time): now - time < Self.stableMs
            }
        }
        return failed.filter { run in
            let failures = runs[run]?.failures ?? 0
            guard case .failed(let restartAt)? = runs[run]?.state else {
                let delay = Self.backoff.delay(after: failures + 1)
                runs[run] = (failures + 1, .failed(restartAt: now + delay))
                return false
            }
            guard restartAt <= now else { return false }
            runs[run] = (failures, .restarted(at: now))
            return true
        }
    }
}

extension WorkerCore {
    /// The failed connectors and tasks that this worker runs.
    package var failedRuns: [RestartSchedule.Run] {
        names.flatMap { name -> [RestartSchedule.Run] in
            guard let status = status(of: name) else { return [] }
            let tasks = status.tasks.indices.filter {
                status.tasks[$0].state == .failed && owns(TaskID(name, $0))
            }
            return (status.connector.state == .failed && owns(name) ? [.init(name)] : [])
                + tasks.map { .init(name, task: $0) }
        }
    }
}
