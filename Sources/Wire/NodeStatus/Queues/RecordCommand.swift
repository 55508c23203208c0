/// An operator's command for one record of a share-partition (ADR 63).
///
/// A client sends it to the partition's leader as a ShareAcknowledge request for one offset, with
/// `memberID`, session epoch 0, and the raw value as the acknowledgement type. Other brokers reject
/// that epoch with INVALID_SHARE_SESSION_EPOCH.
public enum RecordCommand: Int8, Sendable {
    /// Ends the record's backoff or header delay.
    case retry = 2
    /// Finishes the record without a dead letter.
    case skip = 3

    /// The member id that marks a request as a command.
    public static let memberID = "martlet.operator"
}
