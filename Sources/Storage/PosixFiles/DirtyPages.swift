import Glibc

/// The pages of this machine that have not reached their disks.
package enum DirtyPages {
    /// A default cloud volume writes this many bytes in half a second.
    private static let fewBytes = 64 << 20
    private static let maxReportBytes = 4096

    /// Whether writing all of them cannot cause a long stall; `false` if their number is unknown.
    static var areFew: Bool {
        let descriptor = open("/proc/meminfo", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        let report = String(unsafeUninitializedCapacity: maxReportBytes) {
            max(0, read(descriptor, $0.baseAddress, $0.count))
        }
        return areFew(in: report)
    }

    /// - Parameter report: the text of `/proc/meminfo`.
    package static func areFew(in report: String) -> Bool {
        let lines = report.utf8.split(separator: UInt8(ascii: "\n"))
        let kibibytes = ["Dirty:", "Writeback:"].map { name in
            lines.first { $0.starts(with: name.utf8) }?.split(separator: UInt8(ascii: " "))
                .dropFirst().first.flatMap { UInt32(Substring($0)) }
        }
        guard let dirty = kibibytes[0], let writing = kibibytes[1] else { return false }
        return (Int(dirty) + Int(writing)) << 10 <= fewBytes
    }
}
