import KafkaWire
import ToolSupport

/// Checks of disks, clocks and processes.
extension ClusterPicture {
    /// The directories of all brokers, in order.
    private var directories: [(broker: Broker, path: String, Directory)] {
        answering.flatMap { broker in
            broker.directories.sorted { $0.key < $1.key }.map { (broker, $0.key, $0.value) }
        }
    }

    func failedDirectories() -> [Finding] {
        directories.filter(\.2.hasFailed).map { broker, path, _ in
            Finding(
                subject: "broker \(broker.id)", cause: "the log directory \(path) has failed",
                effect: "its replicas are offline until the broker is restarted",
                remedy: "replace or mend the disk and start the broker again: it fetches what it "
                    + "has lost", command: nil)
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
                cause: "\(Words.percent(free, of: total)) of the disk of \(path) is free "
                    + "(\(Words.bytes(free)) of \(Words.bytes(total)))",
                effect: "once it is full, the directory fails, and with the last one the node",
                remedy: largest.map {
                    "keep less of the largest topic, \($0.key) (\(Words.bytes($0.value)) there), or "
                        + "move replicas (martlet rebalance)"
                } ?? "the disk is full of other things than records: make room",
                command: largest.flatMap { topic in
                    retention.map { alter("topics", topic.key, "retention.ms=\(max(1, $0 / 2))") }
                })
        }
    }

    func sharedDisks() -> [Finding] {
        answering.flatMap { broker in
            Dictionary(grouping: broker.measures?.devices ?? [:], by: \.value)
                .sorted { $0.key < $1.key }.map { $0.value.map(\.key).sorted() }
                .filter { $0.count > 1 }
                .map { paths in
                    Finding(
                        subject: "broker \(broker.id)",
                        cause: "the log directories \(Words.list(paths)) are on one disk",
                        effect: "they share its speed, its space and its failure",
                        remedy: "mount a disk for each, or name one of them in log.dirs after its "
                            + "replicas were moved (martlet reassign-partitions, log_dirs)",
                        command: nil)
                }
        }
    }

    func scarceDescriptors() -> [Finding] {
        answering.compactMap { broker in
            guard let open = broker.measures?.openFiles, let most = broker.measures?.mostFiles,
                open > most * 7 / 10
            else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "\(open) of \(most) file descriptors are in use",
                effect: "near the limit it rejects connections and keeps reopening log files",
                remedy: "raise the limit to 100000 and restart the broker: LimitNOFILE= in its "
                    + "systemd unit, or in the shell that starts it",
                command: "ulimit -n 100000")
        }
    }

    func differentClocks() -> [Finding] {
        let clocks = answering.compactMap { broker in
            broker.measures?.clock.map { (id: broker.id, ahead: $0) }
        }
        guard let last = clocks.min(by: { $0.ahead.upperBound < $1.ahead.upperBound }),
            let first = clocks.max(by: { $0.ahead.lowerBound < $1.ahead.lowerBound })
        else { return [] }
        // A lower bound on the clock difference, regardless of network latency.
        let apart = first.ahead.lowerBound - last.ahead.upperBound
        guard apart > 1000 else { return [] }
        return [
            Finding(
                subject: Words.brokers([last.id, first.id].sorted()),
                cause: "the clock of broker \(first.id) is \(Words.duration(apart)) ahead of that "
                    + "of broker \(last.id)",
                effect: "retention by time, LogAppendTime and lags in seconds are wrong by as much",
                remedy: "have all machines keep time by NTP; on each:",
                command: "timedatectl set-ntp true")
        ]
    }

    func idleCleaners() -> [Finding] {
        answering.compactMap { broker in
            let subject = "broker \(broker.id)"
            let effect = "compacted topics grow without end, __consumer_offsets among them"
            if broker.settings["log.cleaner.enable"] == "false" {
                return Finding(
                    subject: subject, cause: "compaction is off (log.cleaner.enable=false)",
                    effect: effect,
                    remedy: "take log.cleaner.enable out of its server.properties and restart it",
                    command: nil)
            }
            guard let measures = broker.measures else { return nil }
            if let logs = measures.uncleanableLogs, logs > 0 {
                return Finding(
                    subject: subject,
                    cause:
                        "compaction has given up \(Words.count(logs, "log")) that it cannot read",
                    effect: effect,
                    remedy: "its log names the file; delete that replica's directory while the "
                        + "broker is stopped, and it fetches another copy", command: nil)
            }
            // An hour with the default of 15 s.
            let limit =
                240 * (broker.settings["log.cleaner.backoff.ms"].flatMap(Int64.init) ?? 15_000)
            guard let age = measures.cleanerAge, age > limit else { return nil }
            return Finding(
                subject: subject,
                cause: "no round of compaction has ended for \(Words.duration(age))",
                effect: effect,
                remedy: "let it read and write more a second, or give it more threads "
                    + "(log.cleaner.threads)",
                command: alter(
                    "brokers", "\(broker.id)", "log.cleaner.io.max.bytes.per.second=100000000"))
        }
    }
}
