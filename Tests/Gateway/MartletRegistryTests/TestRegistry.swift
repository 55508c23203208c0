import KafkaText
import MartletRegistry
import SchemaLanguages
import Testing

/// A registry with its topic in memory.
struct TestRegistry {
    private(set) var state: RegistryState
    private(set) var topic: [RegistryRecord] = []

    init(defaultLevel: CompatibilityLevel = .backward) {
        state = RegistryState(defaultLevel: defaultLevel)
    }

    /// Appends records as another registry would.
    mutating func append(_ key: String, _ value: String?) throws(DataError) {
        let record = RegistryRecord(key: Array(key.utf8), value: value.map { Array($0.utf8) })
        topic.append(record)
        try state.replay(record)
    }

    /// Sends `METHOD /path?query` with a body. Returns the response's status and body.
    @discardableResult mutating func call(
        _ line: String, _ body: String = ""
    ) throws -> (status: Int, body: String) {
        let words = line.split(separator: " ", maxSplits: 1)
        let parts = words[1].split(separator: "?", maxSplits: 1)
        let pairs = parts.count < 2 ? [] : parts[1].split(separator: "&")
        let query: [(name: String, value: String)] = pairs.map { pair in
            let sides = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (String(sides[0]), String(sides[1]))
        }
        let request = RegistryRequest(
            method: String(words[0]), path: parts[0].split(separator: "/").map(String.init),
            query: query, body: Array(body.utf8))
        let decision: RegistryDecision
        do throws(RegistryError) {
            decision = try RegistryRoutes(clusterID: "c").decide(request, state)
        } catch { return (error.status, String(decoding: error.body, as: UTF8.self)) }
        for record in decision.records {
            topic.append(record)
            try state.replay(record)
        }
        return (decision.status, String(decoding: decision.body ?? [], as: UTF8.self))
    }

    /// Sends a request and expects the exact body, or a substring of it if `expected` starts with
    /// `…`.
    mutating func expect(
        _ line: String, _ body: String, _ expected: String, status: Int = 200,
        at location: SourceLocation = #_sourceLocation
    ) throws {
        let response = try call(line, body)
        #expect(response.status == status, "\(response.body)", sourceLocation: location)
        if expected.hasPrefix("…") {
            let words = expected.dropFirst()
            #expect(response.body.contains(words), "\(response.body)", sourceLocation: location)
        } else {
            #expect(response.body == expected, sourceLocation: location)
        }
    }

    /// The same for a request without a body.
    mutating func expect(
        _ line: String, _ expected: String, status: Int = 200,
        at location: SourceLocation = #_sourceLocation
    ) throws { try expect(line, "", expected, status: status, at: location) }

    /// Returns a new registry that has replayed the topic, optionally after compaction.
    func reread(isCompacted: Bool) throws -> TestRegistry {
        var other = TestRegistry()
        for (index, record) in topic.enumerated() {
            let isLast = !topic[(index + 1)...].contains { $0.key == record.key }
            // Compaction also removes tombstones.
            if isCompacted, !isLast || record.value == nil { continue }
            try other.state.replay(record)
            other.topic.append(record)
        }
        return other
    }
}

/// The body of a registration.
func schemaBody(_ text: String, _ more: String = "") -> String {
    #"{"schema":\#(JSONValue.string(text))\#(more)}"#
}
