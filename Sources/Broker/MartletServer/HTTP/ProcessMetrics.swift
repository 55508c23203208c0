import BrokerMetrics
import Foundation

/// The operating system's metrics for this process, named as in the Prometheus client libraries.
enum ProcessMetrics {
    static func families() -> [MetricFamily] {
        var families: [MetricFamily] = []
        func add(_ name: MetricName, _ kind: MetricKind, _ help: String, _ value: Double?) {
            if let value { families.append(MetricFamily(name, kind, help, value)) }
        }
        let usage = Usage()
        let disk = fields(of: "/proc/self/io")
        add(
            MetricName("process_cpu_seconds_total"), .counter,
            "Total CPU time of the process, in seconds.",
            usage.cpuSeconds)
        add(
            MetricName("process_resident_memory_bytes"), .gauge,
            "Resident memory of the process, in bytes.",
            usage.residentBytes)
        add(
            MetricName("process_virtual_memory_bytes"), .gauge,
            "Virtual memory of the process, in bytes.",
            usage.virtualBytes)
        add(
            MetricName("process_start_time_seconds"), .gauge,
            "Start time of the process, in seconds since the Unix epoch.", usage.startSeconds)
        add(
            MetricName("martlet_time_seconds"), .gauge,
            "Current time on the node's machine, in seconds since the Unix epoch.",
            Date().timeIntervalSince1970)
        add(MetricName("process_open_fds"), .gauge, "Number of open file descriptors.", openFiles)
        add(
            MetricName("process_max_fds"), .gauge, "Maximum number of open file descriptors.",
            maxOpenFiles)
        add(
            MetricName("server", "KafkaServer", "linux-disk-read-bytes"), .gauge,
            "Total bytes that the process has read from disk.", disk["read_bytes"])
        add(
            MetricName("server", "KafkaServer", "linux-disk-write-bytes"), .gauge,
            "Total bytes that the process has written to disk.", disk["write_bytes"])
        return families
    }

    /// Returns the device number of each directory, omitting directories that do not exist.
    ///
    /// - Parameter label: the name of the label that holds the path.
    static func devices(of paths: [String], label: StaticString) -> MetricFamily {
        var labels = LabelTable()
        var devices: [Int] = []
        for path in paths {
            var status = stat()
            guard stat(path, &status) == 0 else { continue }
            labels.add([(label, path)])
            devices.append(Int(truncatingIfNeeded: status.st_dev))
        }
        return MetricFamily(
            MetricName("martlet_log_directory_device"), .gauge,
            "Device number of a log directory. Directories with the same number share a device.",
            labels, devices)
    }

    private static var openFiles: Double? {
        (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd"))
            .map { Double($0.count) }
    }

    private static var maxOpenFiles: Double? {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else {
            return nil
        }
        return Double(limit.rlim_cur)
    }

    /// Parses the `name: number` lines of a file. The result is empty if the file does not exist.
    private static func fields(of path: String) -> [String: Double] {
        guard let text = try? String(contentsOfFile: path, encoding: .utf8) else { return [:] }
        var fields: [String: Double] = [:]
        for line in text.split(separator: "\n") {
            let parts = line.split(separator: ":")
            guard parts.count == 2 else { continue }
            fields[String(parts[0])] = Double(parts[1].drop { $0 == " " })
        }
        return fields
    }
}

/// The fields of `/proc/self/stat` (proc_pid_stat(5)).
private struct Usage {
    private var fields: [Substring] = []
    private static let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))

    init() {
        guard let text = try? String(contentsOfFile: "/proc/self/stat", encoding: .utf8),
            let name = text.lastIndex(of: ")")
        else { return }
        // Split `/proc/self/stat` only after the closing parenthesis of the command name (field 2),
        // because that name may contain spaces or any other character.
        fields = text[text.index(after: name)...].split(separator: " ")
    }

    /// Returns a field of `/proc/self/stat` by its number in the man page, which must be at least
    /// 3; `nil` if it is missing.
    private func field(_ number: Int) -> Double? {
        fields.indices.contains(number - 3) ? Double(fields[number - 3]) : nil
    }

    var cpuSeconds: Double? {
        guard let user = field(14), let system = field(15) else { return nil }
        return (user + system) / Self.ticksPerSecond
    }
    var virtualBytes: Double? { field(23) }
    var residentBytes: Double? { field(24).map { $0 * Double(sysconf(Int32(_SC_PAGESIZE))) } }
    var startSeconds: Double? {
        guard let ticks = field(22),
            let uptime = try? String(contentsOfFile: "/proc/uptime", encoding: .utf8),
            let seconds = uptime.split(separator: " ").first.flatMap({ Double($0) })
        else { return nil }
        let boot = (Date().timeIntervalSince1970 - seconds).rounded()
        return boot + ticks / Self.ticksPerSecond
    }
}
