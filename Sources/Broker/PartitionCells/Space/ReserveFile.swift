import BrokerMetrics
import KafkaWire
import LogStorage

/// A file that holds space for the moment when another process fills the disk. The first write
/// that lacks space empties it and is repeated (`DiscardableFile`). Its contents are never read.
package struct ReserveFile {
    /// The file's name in the log directory.
    package static let name = "martlet.reserve"
    /// The file's size, unless a quarter of the directory's limit is less.
    package static let maxBytes: Int64 = 32 << 20
    /// How long a node that writes little runs before it creates the file, and how long it waits
    /// after a failure, in ms.
    package static let delayMs: Int64 = 600_000
    private static let chunkBytes = 64 << 10

    private let path: String
    private let fileSystem: any FileSystem
    private let report: @Sendable (NodeEvent) -> Void
    private var file: (any StorageFile)?
    private var discardable: (any DiscardableFile)?
    private var size: Int64 = 0
    private var isDiscardKnown = false
    /// When `delayMs` ends, in monotonic ms.
    private var dueMs: Int64?
    private var hasFailed = false

    /// Opens the file of an earlier run, if there is one, so that startup can use its space.
    package init(
        in directory: String, _ fileSystem: any FileSystem,
        report: @escaping @Sendable (NodeEvent) -> Void
    ) {
        path = "\(directory)/\(Self.name)"
        self.fileSystem = fileSystem
        self.report = report
        do throws(FileError) {
            guard let status = try fileSystem.status(path) else { return }
            try open()
            size = Int64(status.size)
            if isNeeded(usable: fileSystem.space(of: directory)?.usable) { try remove() }
        } catch {
            report(.directory(.space(.reserveFailed(reason: error.description))))
        }
    }

    /// Whether a write has emptied the file, and the owner has yet to react.
    package var isNewlyDiscarded: Bool {
        get { !isDiscardKnown && discardable?.isDiscarded == true }
        set { isDiscardKnown = !newValue }
    }

    /// Removes the file if its space is needed, and creates it if it is due and fits. Blocks.
    ///
    /// - Parameter written: the bytes that the node has written since it started.
    /// - Returns: the bytes that this call has written.
    package mutating func maintain(
        _ space: DirectorySpace, written: Int64, now: ClockReading
    ) -> Int64 {
        let due = dueMs ?? now.monotonicMs + Self.delayMs
        dueMs = due
        let target = min(Self.maxBytes, space.limit / 4)
        do throws(FileError) {
            let isEmptied = discardable?.isDiscarded == true && isDiscardKnown
            if file != nil, target == 0 || isEmptied || isNeeded(usable: space.usable) {
                try remove()
            }
            let isUrgent = written >= Self.maxBytes || space.usable / 3 < space.limit
            guard size < target / 2, space.usable - target >= space.resumeBytes,
                now.monotonicMs >= due || isUrgent && !hasFailed
            else { return 0 }
            try fill(to: Int(target), seed: now.wallMs)
            size = target
            hasFailed = false
            return target
        } catch {
            dueMs = now.monotonicMs + Self.delayMs
            hasFailed = true
            report(.directory(.space(.reserveFailed(reason: error.description))))
            return 0
        }
    }

    /// The process that fills the disk would take any space that is released earlier.
    private func isNeeded(usable: Int64?) -> Bool { usable ?? .max < size / 64 }

    private mutating func open() throws(FileError) {
        file = try fileSystem.open(path, .create)
        discardable = file as? any DiscardableFile
        discardable?.allowDiscarding()
        isDiscardKnown = false
    }

    private mutating func remove() throws(FileError) {
        file = nil
        discardable = nil
        size = 0
        try fileSystem.removeTree(path)
    }

    /// Writes random bytes, because a compressing file system needs no space for zeros.
    private mutating func fill(to target: Int, seed: Int64) throws(FileError) {
        if file == nil { try open() }
        var random = SplitMix64(seed: UInt64(bitPattern: seed))
        var words = [UInt64](repeating: 0, count: min(target + 7, Self.chunkBytes) / 8)
        for position in stride(from: 0, to: target, by: Self.chunkBytes) {
            var index = 0
            while index < words.count {
                words[index] = random.next()
                index += 1
            }
            // Integers have no padding.
            let bytes = unsafe words.span.bytes
            try file?.write(bytes.extracting(first: target - position), at: position)
        }
        file?.startWriting()
    }
}
