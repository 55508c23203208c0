import KafkaText
import KafkaWire

/// Times that survive a restart in the metadata of committed offsets. The format is Kafka Streams':
/// the byte 2, the partition time, and the steps' times by name.
struct TaskTimes: Equatable {
    var partitionTime: Int64
    var marks: [String: Int64] = [:]

    init(partitionTime: Int64, marks: [String: Int64] = [:]) {
        self.partitionTime = partitionTime
        self.marks = marks
    }

    /// Returns `nil` for metadata in any other format.
    init?(metadata: String) {
        guard let bytes = Base64.decode(metadata), bytes.count >= 9, bytes[0] == 1 || bytes[0] == 2
        else { return nil }
        let span = bytes.span
        partitionTime = span.integer(at: 1)
        guard bytes[0] == 2, bytes.count >= 13 else { return }
        var position = 13
        for _ in 0..<max(0, span.integer(at: 9) as Int32) {
            guard position + 4 <= bytes.count else { return }
            let size = Int(span.integer(at: position) as Int32)
            position += 4
            guard size >= 0, position + size + 8 <= bytes.count else { return }
            let name = String(decoding: bytes[position..<position + size], as: UTF8.self)
            marks[name] = span.integer(at: position + size)
            position += size + 8
        }
    }

    var metadata: String {
        var writer = WireWriter(capacity: 64)
        writer.write(UInt8(2))
        writer.write(partitionTime == .min ? -1 : partitionTime)
        if !marks.isEmpty { writer.write(Int32(marks.count)) }
        for (name, time) in marks.sorted(by: { $0.key < $1.key }) {
            writer.write(Int32(name.utf8.count))
            writer.writeRaw(Array(name.utf8))
            writer.write(time)
        }
        return Base64.encode(writer.toArray())
    }
}
