import KafkaReplication

/// The identity of a `PartitionCell`, for sets on the path of each batch. `ObjectIdentifier` costs
/// ten times as much to hash.
struct CellID: Hashable {
    private let address: UInt

    init(_ cell: PartitionCell) { address = UInt(bitPattern: ObjectIdentifier(cell)) }

    /// Returns the hash that `Set` and `Dictionary` use.
    func _rawHashValue(seed: Int) -> Int { UInt64(address).quickHash(seed: seed) }
}
