import KafkaRecords
import KafkaWire
import LogStorage

/// Durably damages the files of one replica, or the checkpoints of its log directory.
///
/// Each method returns a description of the damage, or `nil` if there is no suitable file.
struct FileDamage {
    private let disk: MemoryFileSystem
    private let draws: Draws
    private let key: PartitionKey
    private let logDirectory: String
    private let directory: String
    /// The paths of the files that are not empty, by kind.
    private let segments: [String]
    private let indexes: [String]
    private let checkpoints: [String]

    /// The byte ranges of the batch header's fields before the CRC, and of the remaining ones.
    private static let prefixFields = [0..<8, 8..<12, 12..<16, 16..<17]
    private static let checkedFields: [Range<Int>] = [
        17..<21, 21..<23, 23..<27, 27..<35, 35..<43, 43..<51, 51..<53, 53..<57, 57..<61,
    ]

    init(
        _ key: PartitionKey, in logDirectory: String, on disk: MemoryFileSystem, draws: Draws
    ) throws(FileError) {
        self.key = key
        self.logDirectory = logDirectory
        self.disk = disk
        self.draws = draws
        directory = "\(logDirectory)/\(key)"
        let shared = try disk.files(in: logDirectory).filter { $0.hasSuffix("checkpoint") }
        var paths: [String] = []
        for path in try disk.files(in: directory) + shared where !path.hasSuffix(".deleted") {
            if try disk.status(path)?.size != 0 { paths.append(path) }
        }
        segments = paths.filter { $0.hasSuffix(".log") }
        indexes = paths.filter { $0.hasSuffix("index") }
        // Producer snapshots would otherwise outnumber the other files.
        let snapshot = paths.last { $0.hasSuffix(".snapshot") }
        checkpoints = paths.filter { path in
            path == snapshot || ![".log", "index", ".snapshot"].contains { path.hasSuffix($0) }
        }
    }

    /// Applies one fault of a kind that affects files.
    func apply(_ kind: DamageKind) throws(FileError) -> String? {
        switch kind {
        case .recordBit: try flipInBatch(field: nil)
        case .prefixBit: try flipInBatch(field: draws.pick(Self.prefixFields))
        case .headerBit: try flipInBatch(field: draws.pick(Self.checkedFields))
        case .indexBit: try flip(inOneOf: indexes)
        case .checkpointBit: try flip(inOneOf: checkpoints)
        case .wrongCheckpoint: try falsifyCheckpoint()
        case .zeroedBlock: try zeroBlock()
        case .missingOldest: try remove(segments: Array(segments.prefix(draw(1..<4))))
        case .missingMiddle:
            try remove(segments: draws.pick(1, of: Array(segments.dropFirst().dropLast())))
        case .missingLast: try remove(segments: Array(segments.suffix(draw(1..<3))))
        case .missingFile: try remove(draws.pick(1, of: draws.chance(50) ? indexes : checkpoints))
        case .missingDirectory: try remove([directory])
        case .shortenedFile: try shorten(anyFile(), atBatch: false)
        case .missingBatches: try shorten(anySegment(), atBatch: true)
        case .olderImage, .clockJump: nil
        }
    }

    private func draw(_ range: Range<Int>) -> Int {
        Int(draws.draw(Int64(range.lowerBound)...Int64(range.upperBound - 1)))
    }

    /// Prefers the last segment, which recovery and appends treat differently.
    private func anySegment() -> String? { draws.chance(25) ? segments.last : draws.pick(segments) }

    private func anyFile() -> String? {
        draws.chance(70) ? anySegment() : draws.pick(draws.chance(50) ? indexes : checkpoints)
    }

    // MARK: Wrong bytes

    /// Flips a bit in a header field of a batch, or else in its records.
    private func flipInBatch(field: Range<Int>?) throws(FileError) -> String? {
        guard let path = anySegment(),
            let batch = draws.pick(DecodedBatch.ranges(in: try disk.contents(of: path))),
            batch.count > RecordBatchHeader.byteCount
        else { return nil }
        let range = field ?? RecordBatchHeader.byteCount..<batch.count
        // A change in a field's lowest byte leaves a plausible value.
        let byte = draws.chance(50) ? range.upperBound - 1 : draw(range)
        return try flip(at: batch.lowerBound + byte, of: path) + " (byte \(byte) of its batch)"
    }

    private func flip(inOneOf paths: [String]) throws(FileError) -> String? {
        guard let path = draws.pick(paths) else { return nil }
        return try flip(at: draw(0..<disk.contents(of: path).count), of: path)
    }

    private func flip(at position: Int, of path: String) throws(FileError) -> String {
        let bit = draw(0..<8)
        let byte = try disk.contents(of: path)[position]
        try disk.overwrite(path, at: position, with: [byte ^ (1 << bit)])
        return "bit \(bit) at position \(position) of \(path) is flipped"
    }

    private func zeroBlock() throws(FileError) -> String? {
        guard let path = anyFile() else { return nil }
        let size = try disk.contents(of: path).count
        let blockBytes = draws.chance(50) ? 128 : 512
        let start = draw(0..<size) / blockBytes * blockBytes
        let count = min(blockBytes, size - start)
        try disk.overwrite(path, at: start, with: [UInt8](repeating: 0, count: count))
        return "\(count) bytes at position \(start) of \(path) are zeroed"
    }

    private func falsifyCheckpoint() throws(FileError) -> String? {
        guard let kind = draws.pick(OffsetCheckpoint.Kind.allCases + [.logStartOffset]) else {
            return nil
        }
        let checkpoint = OffsetCheckpoint(kind, in: logDirectory, fileSystem: disk)
        // Earlier damage may have made the file unreadable.
        var offsets = (try? checkpoint.read()) ?? [:]
        let offset = Offset(draws.draw(0...(draws.chance(70) ? 60 : 1000)))
        offsets[TopicPartition(topic: key.topic, partition: key.partition)] = offset
        try checkpoint.write(offsets)
        return "\(checkpoint.path) has offset \(offset) for \(key)"
    }

    // MARK: Missing bytes

    private func shorten(_ path: String?, atBatch: Bool) throws(FileError) -> String? {
        guard let path else { return nil }
        let bytes = try disk.contents(of: path)
        let sizes =
            atBatch ? DecodedBatch.ranges(in: bytes).map(\.lowerBound) : Array(bytes.indices)
        guard let size = draws.pick(sizes) else { return nil }
        let file = try disk.open(path, .create)
        try file.truncate(to: size)
        try file.sync()
        return "\(path) is shortened from \(bytes.count) to \(size) bytes"
    }

    /// Removes segments, with or without the other files of their base offsets.
    private func remove(segments: [String]) throws(FileError) -> String? {
        if draws.chance(50) { return try remove(segments) }
        let stems = segments.map { String($0.dropLast("log".count)) }
        let paths = try disk.files(in: directory)
        return try remove(paths.filter { path in stems.contains { path.hasPrefix($0) } })
    }

    private func remove(_ paths: [String]) throws(FileError) -> String? {
        guard !paths.isEmpty else { return nil }
        for path in paths { try disk.removeTree(path) }
        if paths != [directory] { try disk.syncDirectory(directory) }
        try disk.syncDirectory(logDirectory)
        return "removed \(paths.joined(separator: ", "))"
    }
}
