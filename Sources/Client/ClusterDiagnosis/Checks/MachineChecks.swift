import BlockingAdmin
import KafkaWire

/// Checks of disks, clocks and processes.
extension ClusterSnapshot {
    /// The directories of all brokers, in order.
    private var directories: [(broker: Broker, path: String, Directory)] {
        reachableBrokers.flatMap { broker in
            broker.directories.sorted { $0.key < $1.key }.map { (broker, $0.key, $0.value) }
        }
    }

    func failedDirectories() -> [Finding] {
        directories.filter(\.2.hasFailed).map { broker, path, _ in
            Finding(
                subject: "broker \(broker.id)", cause: "the log directory \(path) has failed")
        }
    }

    func fullDisks() -> [Finding] {
        directories.compactMap { broker, path, directory in
            guard let total = directory.totalBytes, let free = directory.freeBytes, total > 0,
                free < total / 10
            else { return nil }
            var sizes: [String: Int64] = [:]
            for (id, bytes) in directory.replicas { sizes[id.topic, default: 0] += bytes }
            let largest = sizes.filter { topics[$0.key]?.isInternal != true }
                .max { ($0.value, $1.key) < ($1.value, $0.key) }
            let retention = largest.flatMap { topics[$0.key]?.retentionMs }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "\(Formatting.percent(free, of: total)) of the disk of \(path) is free "
                    + "(\(Formatting.bytes(free)) of \(Formatting.bytes(total)))",
                remedy: largest.map {
                    "reduce the retention of the largest topic, \($0.key) "
                        + "(\(Formatting.bytes($0.value)) on this disk), or "
                        + (isBalancerOn
                            ? "add disk space to which the balancer can move replicas"
                            : "move replicas (martlet rebalance)")
                } ?? "the disk is filled by files other than Kafka logs; free some space",
                command: largest.flatMap { topic in
                    retention.map { alter("topics", topic.key, "retention.ms=\(max(1, $0 / 2))") }
                })
        }
    }

    func sharedDisks() -> [Finding] {
        reachableBrokers.flatMap { broker in
            Dictionary(grouping: broker.metrics?.devices ?? [:], by: \.value)
                .sorted { $0.key < $1.key }.map { $0.value.map(\.key).sorted() }
                .filter { $0.count > 1 }
                .map { paths in
                    Finding(
                        subject: "broker \(broker.id)",
                        cause: "the log directories \(Formatting.list(paths)) are on one disk")
                }
        }
    }

    func scarceFileDescriptors() -> [Finding] {
        reachableBrokers.compactMap { broker in
            guard let open = broker.metrics?.openFiles, let limit = broker.metrics?.maxFiles,
                open > limit * 7 / 10
            else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "\(open) of \(limit) file descriptors are in use",
                command: "ulimit -n 100000")
        }
    }

    func clockSkew() -> [Finding] {
        let clocks = reachableBrokers.compactMap { broker in
            broker.metrics?.clock.map { (id: broker.id, ahead: $0) }
        }
        guard let last = clocks.min(by: { $0.ahead.upperBound < $1.ahead.upperBound }),
            let first = clocks.max(by: { $0.ahead.lowerBound < $1.ahead.lowerBound })
        else { return [] }
        // A lower bound on the clock difference, regardless of network latency.
        let apart = first.ahead.lowerBound - last.ahead.upperBound
        guard apart > 1000 else { return [] }
        return [
            Finding(
                subject: Formatting.brokers([last.id, first.id].sorted()),
                cause:
                    "the clock of broker \(first.id) is \(Formatting.duration(apart)) ahead of "
                    + "that of broker \(last.id)",
                remedy: "synchronize the clocks with NTP by running this on each machine:",
                command: "timedatectl set-ntp true")
        ]
    }

    func idleCleaners() -> [Finding] {
        reachableBrokers.compactMap { broker in
            let subject = "broker \(broker.id)"
            if broker.settings["log.cleaner.enable"] == "false" {
                return Finding(
                    subject: subject, cause: "compaction is disabled (log.cleaner.enable=false)",
                    remedy: "remove log.cleaner.enable from its server.properties and restart it")
            }
            guard let metrics = broker.metrics else { return nil }
            if let logs = metrics.uncleanableLogs, logs > 0 {
                return Finding(
                    subject: subject,
                    cause:
                        "the log cleaner has marked \(Formatting.count(logs, "log")) as "
                        + "uncleanable after a read error",
                    remedy: "find the file in the broker's log output, stop the broker and "
                        + "delete that replica's directory; the broker then copies it from the "
                        + "leader")
            }
            // Report a stalled cleaner after 240 backoff intervals: an hour with the default of 15
            // s.
            let limit =
                240 * (broker.settings["log.cleaner.backoff.ms"].flatMap(Int64.init) ?? 15_000)
            guard let age = metrics.cleanerAge, age > limit else { return nil }
            return Finding(
                subject: subject,
                cause: "no compaction pass has completed for \(Formatting.duration(age))",
                remedy: "raise the cleaner's I/O limit (log.cleaner.io.max.bytes.per.second) or "
                    + "its number of threads (log.cleaner.threads)",
                command: alter(
                    "brokers", "\(broker.id)", "log.cleaner.io.max.bytes.per.second=100000000"))
        }
    }
}
