import KafkaRecords
import KafkaWire

/// States which records a log must have, so that missing ones are recognized as damage instead of
/// as deletions (ADR 51). It is durable before any segment that it covers is deleted or replaced.
///
/// Apache Kafka and earlier releases change a log without updating this file. Its name makes them
/// delete it when they open the log, so it is never out of date.
package struct LogManifest: Equatable, Sendable {
    /// A closed segment that spans the offsets from `base` up to `end`, in `size` bytes.
    struct Segment: Equatable, Sendable {
        var base: Offset
        var end: Offset
        var size: Int

        func contains(_ offset: Offset) -> Bool { base <= offset && offset < end }
    }

    /// Selects the journal entries that replay applies to the log (ADR 54).
    struct JournalScope: Equatable, Sendable {
        /// A random number. It changes before batches are removed from the end of the log.
        var incarnation: Int64
        /// The segments below this base offset are synced, and may have been compacted or deleted.
        var firstSegment: Offset
    }

    var logStartOffset = Offset.zero
    /// Every offset from this one to the log end offset has a record.
    var denseFrom = Offset.zero
    /// The closed segments. Below `denseFrom`, a gap alone proves no loss.
    var segments: [Segment] = []
    /// A cleaned segment that may have replaced the segments in its range.
    var swap: Segment?
    var journal: JournalScope?

    /// The file's name: that of unfinished cleaner output at an offset that no segment has.
    package static let name = SegmentFileName(
        baseOffset: Offset(.max), kind: .offsetIndex, state: .cleaned)
    /// The name of a copy, which is read if the file is missing or corrupt.
    static let copyName = SegmentFileName(
        baseOffset: Offset(.max), kind: .timeIndex, state: .cleaned)

    /// Removes both files, after which the log is accepted as it is found.
    static func remove(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        for name in [copyName, name] {
            try fileSystem.removeTree(SmallFile.path(directory, name.text))
        }
    }

    /// Returns the listed segments that are missing from `found` or are shorter there. The loss of
    /// the last segments leaves no gap, so it is not included.
    func lostSegments(among found: [LogSegment]) -> [Segment] {
        guard let last = found.last else { return [] }
        var expected = segments
        if let swap, found.filter({ swap.contains($0.baseOffset) }).map(\.size) == [swap.size] {
            expected = expected.filter { !swap.contains($0.base) } + [swap]
        }
        let sizes = Dictionary(found.map { ($0.baseOffset, $0.size) }) { first, _ in first }
        // The segment that was active must exist too, although its size is unknown.
        if let base = expected.map(\.end).max(), sizes[base] == nil,
            let next = found.first(where: { $0.baseOffset > base })
        {
            expected.append(Segment(base: base, end: next.baseOffset, size: 1))
        } else if expected.isEmpty, found[0].baseOffset > logStartOffset {
            expected.append(Segment(base: logStartOffset, end: found[0].baseOffset, size: 1))
        }
        return expected.filter { $0.end <= last.baseOffset && sizes[$0.base, default: 0] < $0.size }
    }
}

/// The file format: a checkpoint (`CheckpointText`) whose last entry is a checksum of the others.
extension LogManifest {
    private var entries: [String] {
        func entry(_ kind: String, _ segment: Segment) -> String {
            "\(kind) \(segment.base) \(segment.end) \(segment.size)"
        }
        var lines = ["start \(logStartOffset)", "dense \(denseFrom)"]
        lines += segments.map { entry("segment", $0) }
        if let swap { lines.append(entry("swap", swap)) }
        if let journal { lines.append("journal \(journal.incarnation) \(journal.firstSegment)") }
        let bytes = Array(lines.joined(separator: "\n").utf8)
        // Bytes have no padding.
        let checksum = unsafe CRC32C.checksum(bytes.span.bytes)
        return lines + ["crc32c \(checksum)"]
    }

    /// The contents of the file.
    package var bytes: [UInt8] { Array(CheckpointText.text(entries).utf8) }

    /// Parses the file. `path` is used only in error messages.
    ///
    /// - Throws: `corrupt` if a line is malformed or the checksum is wrong.
    package static func parse(_ bytes: [UInt8], path: String) throws(LogDirectoryError) -> Self {
        var manifest = LogManifest()
        let lines = try CheckpointText.entries(bytes, path: path, form: "name numbers") {
            manifest.apply($0) ? $0.joined(separator: " ") : nil
        }
        guard lines == manifest.entries else {
            throw .corrupt(path: path, reason: "its checksum does not match its entries")
        }
        return manifest
    }

    /// Returns the first intact copy in a partition directory, and why earlier ones were skipped.
    /// Two damaged copies are combined if possible.
    static func read(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> (manifest: Self?, skipped: [String]) {
        var skipped: [String] = []
        var copies: [[UInt8]] = []
        for name in [name, copyName] {
            let path = SmallFile.path(directory, name.text)
            do throws(LogDirectoryError) {
                guard let bytes = try SmallFile.read(path, in: fileSystem) else {
                    throw .corrupt(path: path, reason: "the file is missing")
                }
                copies.append(bytes)
                return (try parse(bytes, path: path), skipped)
            } catch {
                // The second copy can replace an unreadable first one.
                if case .io(let cause) = error, !cause.isUnreadable || name == copyName {
                    throw cause
                }
                skipped.append(error.description)
            }
        }
        return (copies.count == 2 ? combine(copies[0], copies[1]) : nil, skipped)
    }

    /// The number of bytes in which two damaged copies may differ and still be combined.
    static let maxDifferences = 8

    /// Returns the manifest that has each byte from either copy and a matching checksum, if any.
    private static func combine(_ first: [UInt8], _ second: [UInt8]) -> Self? {
        let differences = (0..<min(first.count, second.count)).filter { first[$0] != second[$0] }
        guard differences.count <= maxDifferences else { return nil }
        var bytes = first.count < second.count ? second : first
        for choice in 0..<1 << differences.count {
            for (bit, index) in differences.enumerated() {
                bytes[index] = choice >> bit & 1 == 0 ? first[index] : second[index]
            }
            if let manifest = try? parse(bytes, path: "") { return manifest }
        }
        return nil
    }

    private mutating func apply(_ fields: [Substring]) -> Bool {
        let numbers = fields.dropFirst().compactMap { Int64($0) }.filter { $0 >= 0 }
        var segment: Segment {
            Segment(base: Offset(numbers[0]), end: Offset(numbers[1]), size: Int(numbers[2]))
        }
        switch (fields.first, numbers.count) {
        case ("start", 1): logStartOffset = Offset(numbers[0])
        case ("dense", 1): denseFrom = Offset(numbers[0])
        case ("segment", 3): segments.append(segment)
        case ("swap", 3): swap = segment
        case ("journal", 2):
            journal = JournalScope(incarnation: numbers[0], firstSegment: Offset(numbers[1]))
        case ("crc32c", 1): break
        default: return false
        }
        return true
    }

    /// Replaces both files, which are durable once the directory is synced. The contents of the
    /// listed segments must be durable.
    func write(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        if !segments.isEmpty { try fileSystem.syncDirectory(directory) }
        let bytes = bytes
        for name in [Self.name, Self.copyName] {
            let path = SmallFile.path(directory, name.text)
            do throws(FileError) {
                try fileSystem.replaceFile(path, with: bytes)
            } catch {
                // Retention must be able to free space. If this write is torn, the other copy is
                // whole.
                guard error.isDiskFull else { throw error }
                let file = try fileSystem.open(path, .create)
                // Bytes have no padding.
                try unsafe file.write(bytes.span.bytes, at: 0)
                try file.truncate(to: bytes.count)
                try file.sync()
            }
        }
    }
}
