import ConnectCore
import SchemaLanguages

/// The fuzz target for Avro object container files.
let avroTargets = [FuzzTarget("avro-container", fuzzContainer)]

/// Checks that the blocks do not depend on how a file arrives, and decodes them as if uncompressed.
private func fuzzContainer(_ bytes: RawSpan) {
    let file = bytes.toArray()
    var whole = AvroContainer()
    var parts = AvroContainer()
    guard let blocks = try? whole.blocks(in: file, isLast: true) else { return }
    let first = try? parts.blocks(in: Array(file[..<(file.count / 2)]), isLast: false)
    let second = try? parts.blocks(in: Array(file[(file.count / 2)...]), isLast: true)
    require(parts.header == whole.header, "the header depends on the parts")
    require((first ?? []) + (second ?? []) == blocks, "the blocks depend on the parts")
    guard let header = whole.header, let reader = try? AvroReader(schema: header.schema) else {
        return
    }
    for block in blocks {
        guard let values = try? reader.read(block: block.bytes, count: block.count) else { return }
        require(values.count == block.count, "a block has the wrong number of records")
    }
}
