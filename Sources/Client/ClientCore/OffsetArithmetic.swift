public import KafkaWire

// These two `Offset` operators repeat those of KafkaWire, so that applications get them.
// Re-exporting only the type does not carry its operators, and re-exporting all of KafkaWire would
// add names such as `SplitMix64` to every program. Code that imports KafkaWire uses the originals.

/// Returns the offset `count` records later.
@_disfavoredOverload @inlinable public func + (offset: Offset, count: Int64) -> Offset {
    Offset(offset.rawValue + count)
}

/// Returns the number of offsets by which `a` is ahead of `b`.
@_disfavoredOverload @inlinable public func - (a: Offset, b: Offset) -> Int64 {
    a.rawValue - b.rawValue
}
