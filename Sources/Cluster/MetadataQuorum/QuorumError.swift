import KafkaRecords
import KafkaWire
import LogStorage

/// An error that prevents an operation on the metadata log.
public enum QuorumError: Error, Sendable {
    case io(FileError)
    case log(LogError)
    case append(AppendError)
    /// A file is corrupt. Carries its path and the reason.
    case corrupt(String, String)
    /// A record cannot be encoded in the version that the cluster's `metadata.version` requires.
    case encode(WireError)
    /// A batch that cannot be built.
    case batch(CompressionError)
    /// Only the leader appends.
    case notLeader
    /// The leader epoch has reached its maximum value, so no further election is possible.
    case lastEpoch
    /// The leader's log does not continue the committed records in the given directory.
    case differentHistory(String, leader: Int32, reason: String)
    /// The log in the given directory has lost committed records, and no other voter has them.
    case lostRecords(String, end: Offset, committed: Offset)
}

extension QuorumError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .io(let error): error.description
        case .log(let error): error.description
        case .append(let error): error.description
        case .corrupt(let path, let reason): "\(path) is corrupt: \(reason)"
        case .encode(let error): "cannot encode a metadata record: \(error)"
        case .batch(let error): "cannot build a metadata batch: \(error)"
        case .notLeader: "this node is not the leader of the metadata quorum"
        case .lastEpoch: "the quorum's leader epoch has reached its maximum value"
        case .differentHistory(let path, let leader, let reason):
            "the quorum's leader, node \(leader), has a different metadata history than \(path): "
                + "\(reason). Controllers were probably formatted again or restored from older "
                + "disks. No record was changed. Compare the logs with martlet metadata-quorum "
                + "recover --dry-run; see docs/operations/quorum-recovery.md"
        case .lostRecords(let path, let end, let committed):
            "the metadata log in \(path) is readable only up to offset \(end), but was committed "
                + "up to offset \(committed), and this is the only voter. Restore the directory "
                + "from a backup, or run martlet metadata-quorum recover with a broker's log. To "
                + "start without those records, delete "
                + "\(path)/\(CommittedOffsetFile.name)"
        }
    }
}
