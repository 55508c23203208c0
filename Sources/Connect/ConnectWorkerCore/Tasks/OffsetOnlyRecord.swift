import ConnectCore

extension ConnectRecord {
    /// A placeholder with which a source stores an offset without producing a record. It bypasses
    /// transforms and converters, and its offset is stored after those of all earlier records.
    package static let offsetOnly = ConnectRecord(topic: "", value: .null)

    /// Whether this is the `offsetOnly` placeholder.
    var isOffsetOnly: Bool { topic.isEmpty && self == .offsetOnly }
}
