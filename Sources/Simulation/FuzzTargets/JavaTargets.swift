import ConnectCore
import ConnectWorkerCore

/// The fuzz target for the readers of Java's serialization format.
let javaTargets = [FuzzTarget("java-serialization", fuzzObjects)]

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
