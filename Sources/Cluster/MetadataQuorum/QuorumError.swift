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
        }
    }
}
