public import KafkaText

/// The members of a JSON object in a body that has been validated against its `Shape`.
public struct Fields: Sendable {
    let object: JSONObject

    init(_ value: JSONValue?) { object = value?.object ?? [:] }

    /// Returns whether the member is present and not null.
    public func has(_ name: String) -> Bool { object[name] ?? .null != .null }
    public func text(_ name: String) -> String? { object[name]?.scalarText }
    public func integer(_ name: String) -> Int64? { object[name]?.integerValue }
    /// Returns a partition or broker ID, which fits in 32 bits.
    public func id(_ name: String) -> Int32? { integer(name).flatMap { Int32(exactly: $0) } }
    public func flag(_ name: String) -> Bool? { object[name]?.booleanValue }
    public func texts(_ name: String) -> [String]? {
        object[name]?.array.map { $0.compactMap(\.scalarText) }
    }
    /// Returns the objects in an array; empty if the member is absent.
    public func objects(_ name: String) -> [Fields] { (object[name]?.array ?? []).map(Fields.init) }
    /// Returns the entries of an object with client-chosen names.
    public func entries(_ name: String) -> [(name: String, value: JSONValue)] {
        (object[name]?.object?.members ?? []).map { ($0.name, $0.value) }
    }
}
