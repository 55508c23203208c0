import Foundation

/// The limits that a container or a systemd unit sets for this process.
package enum ControlGroup {
    /// The memory limit in bytes; `nil` if there is none below the machine's memory.
    package static let memoryLimit: Int? = {
        // Each system has only some of these files, so one that cannot be read sets no limit.
        let limit = memoryLimit { try? String(contentsOfFile: $0, encoding: .utf8) }
        return limit.flatMap { $0 < ProcessInfo.processInfo.physicalMemory ? $0 : nil }
    }()

    /// The memory in bytes that the process may use: its limit, or else the machine's memory.
    static var usableMemory: Int {
        memoryLimit ?? Int(clamping: ProcessInfo.processInfo.physicalMemory)
    }

    /// Returns the lowest limit of the process's control group and its ancestors, in version 1 or 2
    /// of the hierarchy. A container may have its own group mounted as the root.
    ///
    /// - Parameter read: returns the contents of a file, or `nil` if it does not exist.
    static func memoryLimit(read: (String) -> String?) -> Int? {
        var files: [String] = []
        for line in (read("/proc/self/cgroup") ?? "").split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3,
                fields[1].isEmpty || fields[1].split(separator: ",").contains("memory")
            else { continue }
            let (root, name) =
                fields[1].isEmpty
                ? ("/sys/fs/cgroup", "memory.max")
                : ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
            let groups = fields[2].split(separator: "/").map(String.init)
            for depth in 0...groups.count {
                files.append(([root] + groups.prefix(depth) + [name]).joined(separator: "/"))
            }
        }
        return files.compactMap { read($0).flatMap { Int($0.prefix { $0 != "\n" }) } }.min()
    }
}
