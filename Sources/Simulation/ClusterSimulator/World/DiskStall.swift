/// The state of a disk whose syncs hang or are slow. Reads and writes use the page cache.
final class DiskStall {
    /// The additional duration of each sync of a partition or a journal, in microseconds.
    var extraUs: Int64 = 0
    private(set) var isHung = false
    /// Whether the metadata log is on the hung disk, so that the controller thread blocks too.
    private(set) var includesMetadata = false
    private var waiting: [() -> Void] = []

    /// Blocks all syncs until `end`.
    func hang(includesMetadata: Bool) { (isHung, self.includesMetadata) = (true, includesMetadata) }

    /// Completes the blocked syncs, and restores the disk's speed.
    func end() {
        (extraUs, isHung, includesMetadata) = (0, false, false)
        for action in exchange(&waiting, with: []) { action() }
    }

    /// Runs `action` now, or once the disk no longer hangs.
    func whenResponsive(_ action: @escaping () -> Void) {
        if isHung { waiting.append(action) } else { action() }
    }

    /// Releases the blocked syncs of a process that has ended.
    func dropCallbacks() { waiting = [] }
}
