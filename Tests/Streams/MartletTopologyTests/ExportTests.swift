import MartletTopology
import Testing

/// This file must import no other module of the package.
@Suite struct ExportTests {
    @Test func topologyRunsInTheTestDriverWithOneImport() throws {
        let lines = Topic("lines", key: .utf8, value: .json([String].self))
        let counts = Topic("counts", key: .utf8, value: .int64)
        let topology = try Topology("word-count") { flow in
            flow.stream(lines).flatMapValues { $0 }.values(as: .utf8)
                .rekey("by-word", as: .utf8) { $0.value }
                .count("words").to(counts)
        }
        let test = TopologyTest(topology)
        try test.send(["to", "be", "to"], to: lines)
        #expect(try test.read(counts).map(\.value) == [1, 1, 2])
    }
}
