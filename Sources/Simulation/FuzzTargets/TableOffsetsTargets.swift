import TableWriterCore

/// The fuzz target for the table property `martlet.offsets.TOPIC`.
let tableOffsetsTargets = [FuzzTarget("table-offsets", fuzzTableOffsets)]

/// Checks that the offsets are valid, and survive a round trip.
private func fuzzTableOffsets(_ input: RawSpan) {
    guard let offsets = TableOffsets(String(decoding: input.toArray(), as: UTF8.self)) else {
        return
    }
    require(offsets.positions.allSatisfy { $0.offset >= 0 }, "a table has a negative offset")
    require(TableOffsets(offsets.text) == offsets, "a table's offsets changed in a round trip")
}
