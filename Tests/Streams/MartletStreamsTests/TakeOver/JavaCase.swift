import KafkaText
import KafkaWire
import MartletStreams
import TestSupport
import Testing

/// A run of a job in Kafka Streams, as `Golden/TakeOver.java` recorded it.
struct JavaCase {
    let job: String
    let seed: Int
    var inputs: [ProducerRecord] = []
    /// The changelogs and the offset metadata after the first half of the input.
    var changelogs: [String: [ProducerRecord]] = [:]
    var metadata: [String: String] = [:]
    /// The output for the first half and for the whole input: key, value and timestamp.
    var first: [String] = []
    var whole: [String] = []

    var firstHalf: [ProducerRecord] { Array(inputs[..<(inputs.count / 2)]) }
    var secondHalf: [ProducerRecord] { Array(inputs[(inputs.count / 2)...]) }

    static let all = Result { try load() }

    private static func load() throws -> [JavaCase] {
        let text = try Repository.text("Tests/Streams/MartletStreamsTests/Golden/take-over.txt")
        var cases = [JavaCase]()
        var changelog = ""
        for line in text.utf8.split(separator: UInt8(ascii: "\n")) {
            let words = line.split(separator: UInt8(ascii: " ")).map { String(Substring($0)) }
            switch words[0] {
            case "case": cases.append(JavaCase(job: words[1], seed: try #require(Int(words[2]))))
            case "changelog": changelog = words[1]
            default: cases[cases.count - 1].add(words, changelog: changelog)
            }
        }
        return cases
    }

    private mutating func add(_ words: [String], changelog: String) {
        func bytes(_ index: Int) -> [UInt8]? { Hex.decode(words[index].utf8) }
        switch words[0] {
        case "input":
            inputs.append(
                ProducerRecord(
                    topic: words[1], key: Array(words[2].utf8),
                    value: words[3] == "null" ? nil : Array(words[3].utf8),
                    timestamp: Int64(words[4])))
        case "change":
            var record = ProducerRecord(
                topic: changelog, key: bytes(1), value: bytes(2), timestamp: Int64(words[3]))
            record.headers = stride(from: 4, to: words.count, by: 2).map {
                .init(key: words[$0], value: bytes($0 + 1))
            }
            changelogs[changelog, default: []].append(record)
        case "commit": metadata[words[1]] = words[2]
        case "first": first.append(words[1...].joined(separator: " "))
        default: whole.append(words[1...].joined(separator: " "))
        }
    }

    /// Returns an output record in the notation of `first` and `whole`.
    static func line(key: [UInt8]?, value: [UInt8]?, _ timestamp: Int64?) -> String {
        let texts = [key, value].map { $0.map { String(decoding: $0, as: UTF8.self) } ?? "null" }
        return "\(texts[0]) \(texts[1]) \(timestamp ?? -1)"
    }
}
