/// The state of a disk whose syncs hang or are slow. Reads and writes use the page cache.
final class DiskStall {
    /// The additional duration of each sync, in microseconds.
    var extraUs: Int64 = 0
    private(set) var isHung = false
    /// Whether the metadata log is on that disk, so that the controller thread blocks too.
    private(set) var includesMetadata = false
    private var waiting: [() -> Void] = []

    /// Blocks all syncs until `end`.
    func hang(includesMetadata: Bool) {
        isHung = true
        self.includesMetadata = includesMetadata
    }

    /// Lengthens each sync by `ms` until `end`.
    func slow(byMs ms: Int64, includesMetadata: Bool) {
        extraUs = ms * 1000
        self.includesMetadata = includesMetadata
    }

    /// Completes the blocked syncs, and restores the disk's speed.
    func end() {
        extraUs = 0
        isHung = false
        includesMetadata = false
        for action in exchange(&waiting, with: []) { action() }
    }

    /// Runs `action` now, or once the disk no longer hangs.
    func whenResponsive(_ action: @escaping () -> Void) {
        if isHung { waiting.append(action) } else { action() }
    }

    /// Releases the blocked syncs of a process that has ended.
    func dropCallbacks() { waiting = [] }
}
