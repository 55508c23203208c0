import KafkaReplication
import LogStorage

/// Distinguishes bad blocks, which are repaired, from a disk whose read errors are widespread.
package struct BadBlockRate {
    /// The number of segments with bad blocks at which their log directory fails.
    package static let maxSegments = 20
    /// The time within which they must be found, in ms.
    package static let windowMs: Int64 = 600_000

    /// When the recent ones were found (monotonic ms), by log directory.
    private var found: [String: [Int64]] = [:]

    package init() {}

    /// Counts a segment. Returns the error with which its directory must fail, if any.
    package mutating func record(_ error: FileError, in directory: String, now: Int64) -> FileError?
    {
        let recent = (found[directory] ?? []).filter { now - $0 < Self.windowMs } + [now]
        found[directory] = recent
        guard recent.count >= Self.maxSegments else { return nil }
        return FileError(
            operation: "repair", path: error.path, code: error.code,
            message: "\(recent.count) segments had unreadable blocks within "
                + "\(Self.windowMs / 60_000) minutes: \(error.message)")
    }
}
