/// Limits on schemas and on the operations that use them. `SchemaBudget` enforces most of them.
package enum SchemaLimits {
    /// Maximum size of a schema in bytes, excluding the schemas that it references.
    package static let length = 2 << 20
    /// Maximum nesting of types in a schema's text, and of Protobuf messages in a record.
    package static let depth = 100
    /// Maximum recursion of an operation that follows references between types. A comparison of
    /// JSON Schemas gets half of it. In a release build, each needs about 1 MiB of stack.
    package static let recursion = 400
    /// Maximum number of differences that a compatibility check reports.
    package static let differences = 100
    /// Maximum number of array and map elements in one decoded Avro record.
    package static let elements = 1_000_000

    /// Bytes of input that each record counts in addition to its own, because defaults make even
    /// an empty record of a wide schema take work.
    package static let recordOverhead = 128

    /// Steps that every operation may take. A step handles one type, one value or 64 bytes.
    package static let baseSteps = 400_000
    /// Additional steps for each byte of schema or data.
    package static let stepsPerByte = 8
    /// Maximum steps of an operation, whatever the size of its input.
    package static let maxSteps = 50_000_000

    /// Bytes that every operation may allocate.
    package static let baseMemory = 16 << 20
    /// Additional bytes for each byte of schema or data.
    package static let memoryPerByte = 128
    /// Maximum bytes that an operation may allocate for one schema or record.
    package static let maxMemory = 256 << 20
}
