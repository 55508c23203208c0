public import ConnectCore

/// The members of a JSON object in a body that has been validated against its `Shape`.
public struct Fields: Sendable {
    let map: ConnectMap

    init(_ value: ConnectValue?) { map = value?.map ?? [:] }

    /// Returns whether the member is present and not null.
    public func has(_ name: String) -> Bool { map[name].map { !$0.isNull } ?? false }
    public func text(_ name: String) -> String? { map[name]?.scalarText }
    public func integer(_ name: String) -> Int64? { map[name]?.wholeNumber }
    /// Returns a partition or broker ID, which fits in 32 bits.
    public func id(_ name: String) -> Int32? { integer(name).flatMap { Int32(exactly: $0) } }
    public func flag(_ name: String) -> Bool? { map[name]?.truth }
    public func texts(_ name: String) -> [String]? {
        map[name]?.array.map { $0.compactMap(\.scalarText) }
    }
    /// Returns the objects in an array; empty if the member is absent.
    public func objects(_ name: String) -> [Fields] { (map[name]?.array ?? []).map(Fields.init) }
    /// Returns the entries of an object with client-chosen names.
    public func entries(_ name: String) -> [(name: String, value: ConnectValue)] {
        (map[name]?.map?.entries ?? []).map { ($0.key.string ?? "", $0.value) }
    }
}
