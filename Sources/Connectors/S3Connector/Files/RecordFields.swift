import MartletConnect

extension ConnectRecord {
    /// Returns a field of the value; nested fields use a dotted path. Returns null if the field or
    /// a struct around it is null.
    ///
    /// - Throws: `DataError` naming the field if it does not exist.
    func field(_ path: String) throws(DataError) -> ConnectValue {
        if let found = value.value.member(path) { return found }
        var current = value.value
        var schema = value.schema
        for name in path.split(separator: ".").map({ String($0) }) {
            let member = schema?.field(name)?.schema
            // Below a null, only the schema shows whether the field exists.
            let isBelowNull = current.isNull && (member != nil || schema?.type != .struct)
            guard let next = isBelowNull ? .null : current.member(name) else {
                throw DataError("the record value has no field \(path)")
            }
            current = next
            schema = member
        }
        return current
    }
}

extension ConnectValue {
    fileprivate func member(_ name: String) -> ConnectValue? {
        switch self {
        case .struct(let value): value[name]
        case .map(let map): map[name]
        default: nil
        }
    }
}
