import KafkaText
import MartletRegistryClient
import Testing

/// Tests the resolution of references between schemas, against a scripted registry.
@Suite struct SchemaReferenceTests {
    /// Counts requests, so that unbounded recursion fails a test instead of hanging it.
    private actor Counter {
        private var count = 0

        func next() -> Int {
            count += 1
            return count
        }
    }

    /// Returns a client of a registry in which each subject references the given subjects.
    private func client(_ references: [String: [String]]) -> SchemaRequests {
        let requests = Counter()
        return SchemaRequests(addresses: ["registry"], authorization: nil) { _, url, _, _ in
            guard await requests.next() <= 100 else { return (status: 500, body: []) }
            // The URL is registry/subjects/<subject>/versions/<version>.
            let subject = String(url.split(separator: "/")[2])
            let list = references[subject, default: []]
                .map { #"{"name": "\#($0)", "subject": "\#($0)", "version": 1}"# }
                .joined(separator: ", ")
            let body = #"{"id": 1, "schema": "\#(subject)", "references": [\#(list)]}"#
            return (status: 200, body: Array(body.utf8))
        }
    }

    @Test(arguments: [["a": ["a"]], ["a": ["b"], "b": ["c"], "c": ["b"]]])
    func rejectsCyclicReferences(_ references: [String: [String]]) async {
        let error = await #expect(throws: DataError.self) {
            _ = try await client(references).latest(under: "a")
        }
        #expect(error?.description.hasSuffix("depends on itself") == true)
    }

    @Test func acceptsSharedReferences() async throws {
        let found = try await client(["a": ["b", "c"], "b": ["d"], "c": ["d"]]).latest(under: "a")
        let names = found.imports.map { $0.name }
        #expect(Set(names) == ["b", "c", "d"] && names.first == "d")
    }
}
