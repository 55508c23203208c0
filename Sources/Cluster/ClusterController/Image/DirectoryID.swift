import KafkaWire

/// The reserved values of a log directory's id in partition records (KIP-858). The first hundred
/// ids are reserved; every other one names a directory by its `meta.properties`.
public enum DirectoryID {
    /// The replica is in an unrecorded directory that was chosen before directories had ids.
    public static let migrating = KafkaUUID(high: 0, low: 0)
    /// No directory is chosen yet. The broker places the replica and then reports the directory.
    public static let unassigned = KafkaUUID(high: 0, low: 1)
    /// The replica is in an offline directory that the broker cannot identify.
    public static let lost = KafkaUUID(high: 0, low: 2)

    /// Returns whether `id` is one of the first 100 ids, which no directory may use.
    public static func isReserved(_ id: KafkaUUID) -> Bool { id.high == 0 && id.low < 100 }

    /// Returns whether a replica assigned to `directory` is online on a broker whose online
    /// directories are `registered`.
    ///
    /// A broker that registered before directories had ids (KAFKA-16162) counts as online.
    static func isOnline(_ directory: KafkaUUID, among registered: [KafkaUUID]) -> Bool {
        switch directory {
        case unassigned, migrating: true
        case lost: false
        default: registered.isEmpty || registered.contains(directory)
        }
    }
}
