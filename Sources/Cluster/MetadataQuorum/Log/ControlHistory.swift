import KafkaProtocol
import KafkaWire

/// The voter sets and `kraft.version` levels in the log, by record offset (KIP-853).
///
/// It includes uncommitted records, because a new voter set takes effect as soon as it is appended.
struct ControlHistory {
    private let staticVoters: VoterSet
    private var voterSets: [(offset: Offset, value: VoterSet)] = []
    private var versions: [(offset: Offset, value: Int16)] = []

    /// The offset, -1, given to the voters and `kraft.version` that formatting wrote to the
    /// snapshot at offset 0, so that they precede every log record.
    static let formatted = Offset(-1)

    init(staticVoters: VoterSet) { self.staticVoters = staticVoters }

    var voters: VoterSet { voterSets.last?.value ?? staticVoters }
    /// The offset of the latest voter set, or `nil` for static voters.
    var votersOffset: Offset? { voterSets.last?.offset }
    var kraftVersion: Int16 { versions.last?.value ?? 0 }
    var isReconfigurable: Bool { kraftVersion >= 1 }

    /// Returns the latest voter set before `end`, or `nil` for static voters.
    func voters(before end: Offset) -> VoterSet? {
        voterSets.last { $0.offset < end }?.value
    }
    /// Returns the latest `kraft.version` before `end`, or `nil` if there is none.
    func kraftVersion(before end: Offset) -> Int16? {
        versions.last { $0.offset < end }?.value
    }

    mutating func apply(_ batch: MetadataBatch) {
        for (index, control) in batch.controls.enumerated() {
            apply(control, at: batch.baseOffset + Int64(index))
        }
    }

    private mutating func apply(_ control: QuorumControlRecord, at offset: Offset) {
        switch control {
        case .voters(let record): voterSets.append((offset, VoterSet(record)))
        case .kraftVersion(let record): versions.append((offset, record.kRaftVersion))
        case .leaderChange, .snapshotHeader, .snapshotFooter: break
        }
    }

    /// Replaces the whole history with the contents of a snapshot.
    mutating func replace(with contents: SnapshotContents, at offset: Offset) {
        voterSets = contents.voters.map { [(offset, VoterSet($0))] } ?? []
        versions = contents.kraftVersion.map { [(offset, $0.kRaftVersion)] } ?? []
    }

    /// Removes the entries at or after `end`.
    mutating func truncate(to end: Offset) {
        voterSets.removeAll { $0.offset >= end }
        versions.removeAll { $0.offset >= end }
    }

    /// Removes the entries that were superseded before `start`.
    mutating func trim(before start: Offset) {
        while voterSets.count > 1, voterSets[1].offset < start { voterSets.removeFirst() }
        while versions.count > 1, versions[1].offset < start { versions.removeFirst() }
    }
}
