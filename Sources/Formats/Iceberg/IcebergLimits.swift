/// Limits on Iceberg's files and requests.
package enum IcebergLimits {
    /// Maximum nesting of structs, lists and maps in a column's type.
    package static let depth = 32
    /// Maximum number of fields in a schema, nested ones included.
    package static let fields = 20_000
    /// Maximum number of fields in a partition spec or a sort order.
    package static let specFields = 1_000
    /// Maximum size of table metadata in bytes, after decompression.
    package static let metadataBytes = 64 << 20
    /// Maximum size of a request to create or change a table, in bytes.
    package static let requestBytes = 8 << 20
    /// Maximum size of the records of a manifest or manifest list in bytes, after decompression.
    package static let manifestBytes = 256 << 20
    /// Maximum number of records in a manifest or manifest list.
    package static let manifestEntries = 1_000_000
}
