import ClusterController
import KafkaProtocol
import KafkaWire
import MetadataQuorum

/// Fuzz targets for the files of a metadata quorum member, the image built from them, and the log
/// reports that it receives.
let quorumTargets = [
    FuzzTarget("quorum-state", fuzzQuorumState), FuzzTarget("snapshot", fuzzSnapshot),
    FuzzTarget("metadata-image", fuzzImage), FuzzTarget("committed-offset", fuzzCommittedOffset),
    FuzzTarget("log-report", fuzzLogReports),
]

/// Checks the log reports in the body of an AlterPartition request, and their comparison.
private func fuzzLogReports(_ bytes: RawSpan) {
    guard let request = try? AlterPartitionRequest(decoding: bytes.toArray(), version: 3)
    else { return }
    let reports = request.topics.flatMap(\.partitions).compactMap(LogReport.init).prefix(8)
    for report in reports {
        let again = LogReport(report.encoded(partition: 0))
        require(again == report, "a log report changed in a round trip: \(report)")
        for other in reports where other.refutes(report) {
            require(!report.refutes(other), "two logs refute each other: \(report), \(other)")
            require(!report.extends(other), "\(report) continues \(other), which refutes it")
        }
    }
}

private func fuzzCommittedOffset(_ bytes: RawSpan) {
    guard let offset = CommittedOffsetFile.decode(bytes.toArray()) else { return }
    require(offset >= .zero, "a committed offset is negative")
}

private func fuzzQuorumState(_ bytes: RawSpan) {
    let text = String(decoding: bytes.toArray(), as: UTF8.self)
    guard let state = QuorumState(text: text) else { return }
    guard let again = QuorumState(text: state.text) else {
        return require(false, "a quorum state cannot be decoded after encoding: \(state.text)")
    }
    require(again.text == state.text, "a quorum state changed in a round trip: \(state.text)")
    require(
        again.leaderEpoch == state.leaderEpoch,
        "the epoch of a quorum state changed in a round trip: \(state.text)")
    require(
        again.votedID == state.votedID,
        "the vote of a quorum state changed in a round trip: \(state.text)")
}

/// Checks that a metadata snapshot survives a round trip and replays consistently. The first input
/// byte selects whether checksums are repaired.
private func fuzzSnapshot(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let isRepaired = input.byte() & 1 == 1
    var file = input.rest()
    if isRepaired { repairBatches(&file) }
    guard let contents = try? SnapshotContents(decoding: file, path: "file") else { return }
    let written = try? contents.encoded(epoch: LeaderEpoch(1), now: 0) {
        $0.validVersions.upperBound
    }
    if let written {
        let again = try? SnapshotContents(decoding: written, path: "file")
        require(
            again?.records.count == contents.records.count,
            "a snapshot lost records in a round trip")
    }
    apply(contents.records)
}

/// Fuzzes the replay of metadata records into an image. The input is a sequence of length-prefixed
/// records.
private func fuzzImage(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    var records: [MetadataRecord] = []
    while !input.isAtEnd, records.count < 64 {
        if let record = try? MetadataRecord(decoding: input.piece()) { records.append(record) }
    }
    apply(records)
}

/// Builds an image from the records, and checks that replaying its snapshot yields the same
/// snapshot.
private func apply(_ records: [MetadataRecord]) {
    var image = MetadataImage.empty
    for record in records {
        let before = image
        var delta = MetadataDelta()
        guard (try? image.replay(record, noting: &delta)) == nil else { continue }
        require(image == before, "a rejected record changed the metadata image: \(record)")
    }
    let committed = image.committed
    let snapshot = committed.snapshotRecords()
    var again = MetadataImage.empty
    guard (try? again.replay(snapshot)) != nil else {
        return require(false, "the snapshot of an image cannot be replayed: \(snapshot)")
    }
    require(again.snapshotRecords() == snapshot, "a snapshot changed in a round trip: \(snapshot)")
}
