extension ConnectRecord {
    /// The approximate memory in bytes that the key, value and headers occupy, without their
    /// schemas. Use it to bound batches and queues.
    public var approximateSize: Int {
        headers.reduce(key.value.approximateSize + value.value.approximateSize) {
            $0 + $1.key.utf8.count + $1.content.value.approximateSize
        }
    }
}

extension ConnectValue {
    fileprivate var approximateSize: Int {
        let own = MemoryLayout<ConnectValue>.stride
        switch self {
        case .string(let text): return own + text.utf8.count
        case .bytes(let bytes): return own + bytes.count
        case .decimal(let number): return own + number.unscaled.count
        case .array(let elements): return elements.reduce(own) { $0 + $1.approximateSize }
        case .struct(let fields): return fields.values.reduce(own) { $0 + $1.approximateSize }
        case .map(let map):
            return map.entries.reduce(own) {
                $0 + $1.key.approximateSize + $1.value.approximateSize
            }
        default: return own
        }
    }
}
