/// The reason that a metadata record cannot be applied. Neither this build nor any correct
/// controller would have written such a log, so the node must not continue with its image.
public enum ReplayError: Error, Equatable, Sendable {
    /// The record contradicts the state before it, such as a change of a topic that does not exist.
    case inconsistent(String)
    /// `metadata.version` was set to a level that this build does not know.
    case unknownMetadataVersion(Int16)
    /// A metadata transaction begins within another, or ends without a beginning (KIP-868).
    case misplacedTransaction(String)
}

extension ReplayError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .inconsistent(let subject):
            "metadata log is inconsistent: \(subject)"
        case .unknownMetadataVersion(let level):
            "metadata.version \(level) is not supported; the supported levels are "
                + "\(MetadataVersion.minimum.rawValue) to \(MetadataVersion.latest.rawValue)"
        case .misplacedTransaction(let subject):
            "invalid metadata transaction: \(subject)"
        }
    }
}
