/// The schema IDs that a restore or a failover skips, because the lost registry may have issued
/// them. A soft-deleted schema has the last of them, and any registry continues above its ID.
package enum ReservedSchemaIDs {
    /// The subject of those schemas, in each context.
    package static let subject = "_martlet-reserved-ids"

    /// Returns the number of IDs to skip. It grows with the generation of the cluster or topic,
    /// because the reservation of an earlier one may have been lost too.
    package static func gap(generation: Int32) -> Int { 10_000 * Int(generation) }
}
