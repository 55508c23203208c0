import ConnectCore
import ConnectWorkerCore

/// The fuzz targets for the readers of Java's serialization format and of a Java host's messages.
let javaTargets = [
    FuzzTarget("java-serialization", fuzzObjects), FuzzTarget("java-host", fuzzHostMessages),
]

/// Checks that the messages do not depend on how the bytes are split into reads.
private func fuzzHostMessages(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    var whole = HostMessageReader(maxBytes: 4096)
    var split = HostMessageReader(maxBytes: 4096)
    let cut = Int(bytes.last ?? 0) % (bytes.count + 1)
    let expected = try? whole.read(bytes[...])
    let found = try? split.read(bytes[..<cut]) + split.read(bytes[cut...])
    require(found?.map(\.op) == expected?.map(\.op), "the messages depend on the reads")
}

/// Checks that a worker's offsets file and the key in a Debezium offset survive a round trip.
private func fuzzObjects(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    if let entries = try? OffsetsFile.read(bytes) {
        let written = OffsetsFile.write(entries)
        require((try? OffsetsFile.read(written)) == entries, "offsets changed in a round trip")
    }
    if let key = try? JavaArray.values(bytes) {
        let written = JavaArray.bytes(key)
        require((try? JavaArray.values(written)) == key, "a key changed in a round trip")
    }
}
