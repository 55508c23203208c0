/// Limits on schemas and on the operations that use them. `SchemaBudget` enforces most of them.
package enum SchemaLimits {
    /// Maximum size of a schema in bytes, excluding the schemas that it references.
    package static let length = 2 << 20
    /// Maximum size of a `.proto` file in bytes. Large ones consist mostly of comments.
    package static let protobufLength = 6 << 20
    /// Maximum nesting of types in a schema's text, and of Protobuf messages in a record.
    package static let depth = 100
    /// Maximum recursion of an operation that follows references between types. A comparison of
    /// JSON Schemas gets half of it. In a release build, each needs about 1 MiB of stack.
    package static let recursion = 400
    /// Maximum number of differences that a compatibility check reports.
    package static let differences = 100
    /// Maximum number of array and map elements in one decoded Avro record.
    package static let elements = 1_000_000

    /// Bytes added to each record's size when its step and memory limits are computed. Even an
    /// empty record takes work if its schema has many fields with defaults.
    package static let recordOverhead = 128

    /// The work, in steps, that a schema operation may do regardless of its input size. A step
    /// handles one type, one value or 64 bytes.
    package static let baseSteps = 400_000
    /// Additional steps (units of work) that an operation may take for each byte of schema or data.
    package static let stepsPerByte = 8
    /// Maximum steps of an operation, whatever the size of its input.
    package static let maxSteps = 50_000_000

    /// Bytes that a schema operation may allocate regardless of its input size.
    package static let baseMemory = 16 << 20
    /// Additional bytes that a schema operation may allocate for each byte of schema or data.
    package static let memoryPerByte = 128
    /// Maximum bytes that an operation may allocate for one schema or record.
    package static let maxMemory = 256 << 20
}
