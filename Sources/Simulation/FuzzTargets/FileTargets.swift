import KafkaWire
import LogStorage

/// Fuzz targets for the small files of log directories and partitions.
let fileTargets = [
    FuzzTarget("offset-checkpoint", fuzzOffsetCheckpoint),
    FuzzTarget("meta-properties", fuzzMetaProperties),
    FuzzTarget("known-directories", fuzzKnownDirectories),
    FuzzTarget("partition-metadata", fuzzPartitionMetadata),
    FuzzTarget("epoch-checkpoint", fuzzEpochCheckpoint),
    FuzzTarget("producer-snapshot", fuzzProducerSnapshot),
    FuzzTarget("clean-shutdown", fuzzCleanShutdown),
    FuzzTarget("directory-names", fuzzDirectoryNames),
    FuzzTarget("journal", fuzzJournal),
]

/// Returns an in-memory disk with these files in its only directory, `/d`.
func disk(_ files: [String: [UInt8]]) -> MemoryFileSystem {
    let disk = MemoryFileSystem()
    do throws(FileError) {
        try disk.createDirectory("/d")
        for (name, bytes) in files.sorted(by: { $0.key < $1.key }) {
            // Safe because `UInt8` has no padding.
            try unsafe disk.open("/d/\(name)", .create).write(bytes.span.bytes, at: 0)
        }
    } catch {
        fatalError("the in-memory file system failed: \(error)")
    }
    return disk
}

private func fuzzOffsetCheckpoint(_ bytes: RawSpan) {
    let kind = OffsetCheckpoint.Kind.recoveryPoint
    let disk = disk([kind.rawValue: bytes.toArray()])
    let file = OffsetCheckpoint(kind, in: "/d", fileSystem: disk)
    guard let offsets = try? file.read() else { return }
    require((try? file.write(offsets)) != nil, "a checkpoint cannot be written")
    require((try? file.read()) == offsets, "a checkpoint changed in a round trip: \(offsets)")
}

/// Replays the input as it is, and as a frame with a valid length and checksum.
private func fuzzJournal(_ bytes: RawSpan) {
    for journal in [bytes.toArray(), JournalFrame.encoded(fileID: 1, bytes.toArray())] {
        let disk = disk([Journal.fileName: journal])
        require((try? disk.createDirectory("/d/t-0")) != nil, "a directory cannot be created")
        var hasFailed = false
        do {
            // The result is nil if the file points to a journal that has been removed.
            let result = try JournalReplay.run(in: "/d", among: ["/d"], disk)
            require(result?.bytes ?? 0 == 0, "a log without a manifest was written to")
        } catch {
            hasFailed = true
        }
        let isKept = (try? disk.status("/d/\(Journal.fileName)")) != nil
        require(isKept == hasFailed, "a journal must be kept exactly if its replay fails")
    }
}

private func fuzzMetaProperties(_ bytes: RawSpan) {
    guard let found = try? MetaProperties(parsing: bytes.toArray(), path: "file") else { return }
    let again = try? MetaProperties(parsing: found.encoded(), path: "file")
    require(again == found, "meta.properties changed in a round trip: \(found)")
}

private func fuzzKnownDirectories(_ bytes: RawSpan) {
    guard let found = try? KnownDirectories(parsing: bytes.toArray(), path: "file"),
        found.encoded().count <= KnownDirectories.byteLimit
    else { return }
    let again = try? KnownDirectories(parsing: found.encoded(), path: "file")
    require(again == found, "martlet.directories changed in a round trip: \(found)")
}

private func fuzzPartitionMetadata(_ bytes: RawSpan) {
    let disk = disk([PartitionMetadataFile.fileName: bytes.toArray()])
    guard let id = try? PartitionMetadataFile.read("/d", disk) else { return }
    require(id != .zero, "partition.metadata was accepted without a topic id")
}

private func fuzzEpochCheckpoint(_ bytes: RawSpan) {
    // The scrubber's checkpoint and a log's manifest have the same text format.
    if let position = try? ScrubCheckpoint(parsing: bytes.toArray(), path: "file") {
        let again = try? ScrubCheckpoint(parsing: Array(position.text.utf8), path: "file")
        require(again == position, "the scrub checkpoint changed in a round trip")
    }
    if let manifest = try? LogManifest.parse(bytes.toArray(), path: "file") {
        let again = try? LogManifest.parse(manifest.bytes, path: "file")
        require(again == manifest, "the log manifest changed in a round trip")
    }
    guard let cache = try? LeaderEpochCache(parsing: bytes.toArray(), path: "file") else { return }
    let again = try? LeaderEpochCache(parsing: Array(cache.text.utf8), path: "file")
    require(again == cache, "the leader epoch checkpoint changed in a round trip: \(cache.text)")
    let entries = cache.entries
    require(
        zip(entries, entries.dropFirst()).allSatisfy {
            $0.epoch < $1.epoch && $0.startOffset < $1.startOffset
        }, "leader epochs are not increasing: \(cache.text)")
    for entry in entries.prefix(8) {
        require(
            cache.epoch(of: entry.startOffset) == entry.epoch,
            "the start offset of a leader epoch changed")
    }
}

/// Checks that a producer snapshot survives a round trip. The first input byte selects whether to
/// repair the checksum, which a fuzzer would never get right.
private func fuzzProducerSnapshot(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let isRepaired = input.byte() & 1 == 1
    var file = input.rest()
    if isRepaired { repairSnapshot(&file) }
    guard let states = try? ProducerSnapshot.decode(file) else { return }
    let written = ProducerSnapshot.encode(states)
    let again = try? ProducerSnapshot.decode(written)
    require(again != nil, "a producer snapshot cannot be decoded after encoding: \(states)")
    require(
        again.map(ProducerSnapshot.encode) == written,
        "a producer snapshot changed in a round trip: \(states)")
}

private func fuzzCleanShutdown(_ bytes: RawSpan) {
    let disk = disk([CleanShutdownFile.fileName: bytes.toArray()])
    let file = CleanShutdownFile(in: "/d", fileSystem: disk)
    guard let content = try? file.read(), let epoch = content.brokerEpoch else { return }
    require(
        (try? file.write(brokerEpoch: epoch)) != nil, "the clean shutdown marker cannot be written")
    require(
        (try? file.read()) == content, "the clean shutdown marker changed in a round trip: \(epoch)"
    )
}

/// Checks that segment file names and partition directory names survive a round trip. The input has
/// one name per line.
private func fuzzDirectoryNames(_ bytes: RawSpan) {
    for line in bytes.toArray().split(separator: 10) {
        let name = String(decoding: line, as: UTF8.self)
        if let segment = SegmentFileName(name) {
            require(
                SegmentFileName(segment.text) == segment,
                "directory name \(name) changed in a round trip")
        }
        if let directory = PartitionDirectoryName(parsing: name) {
            require(
                directory.name == name,
                "directory name \(name) became \(directory.name) in a round trip")
            guard directory.role == .current else { continue }
            require(
                PartitionDirectoryName(directory.topicPartition).topicPartition
                    == directory.topicPartition,
                "directory name \(name) maps to a different partition")
        }
    }
}
