import MartletConnect

extension ConnectRecord {
    /// Returns a field of the value; nested fields use a dotted path.
    ///
    /// - Throws: `DataError` naming the field if it is missing or null.
    func field(_ path: String) throws(DataError) -> ConnectValue {
        if let found = value.value.member(path), !found.isNull { return found }
        var current = value.value
        for name in path.split(separator: ".") {
            guard let next = current.member(String(name)), !next.isNull else {
                throw DataError("the record value has no field \(path)")
            }
            current = next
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
