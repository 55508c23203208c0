import Foundation
import KafkaText
import KafkaWire
import Testing
import ToolSupport
import ToolTestSupport

@testable import AdminTools

/// Tests that files passed to the tools and the server are read identically however they were
/// saved.
@Suite struct SavedFileToolTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func path(_ text: String, _ form: FileEncoding) throws -> String {
        try directory.write("file", form.bytes(text))
    }

    @Test(arguments: FileEncoding.allCases) func readsJSONInAnyEncoding(form: FileEncoding) throws {
        let text = "{\n \"partitions\": [\n  {\"topic\": \"größe\", \"partition\": 1}\n ]\n}\n"
        let found = try LeaderElectionTool.parse(try TextFile.read(try path(text, form)))
        #expect(found == [TopicPartition(topic: "größe", partition: 1)])
    }

    @Test(arguments: FileEncoding.allCases) func readsOffsetPlansInAnyEncoding(form: FileEncoding)
        throws
    {
        let file = try path("größe,t,0,5\ngröße,t,1,7,\n\n", form)
        let plan = try OffsetPlanFile(try TextFile.read(file), file, groups: [])
        #expect(
            plan.offsets(of: "größe") == [
                TopicPartition(topic: "t", partition: 0): Offset(5),
                TopicPartition(topic: "t", partition: 1): Offset(7),
            ])
    }

    /// Covers the same plan as spreadsheets and users format it.
    @Test(arguments: [
        "g;t;0;5\ng;t;1;7\n", "g\tt\t0\t5\r\ng\tt\t1\t7\r\n", "g, t, 0, 5\ng, t, 1, 7",
        "\"g\",\"t\",\"0\",\"5\"\n\ng,t,1,7,,\n,,,\n", "\ng,t,0,5\n  \ng,t,1,7\n",
    ])
    func readsOffsetPlansFromSpreadsheets(text: String) throws {
        let plan = try OffsetPlanFile(text, "f", groups: [])
        #expect(
            plan.offsets(of: "g") == [
                TopicPartition(topic: "t", partition: 0): Offset(5),
                TopicPartition(topic: "t", partition: 1): Offset(7),
            ])
    }
}

/// A separator may end a list, in each option that takes one.
@Suite struct ListArgumentTests {
    @Test func configListMayEndWithSeparator() throws {
        let pairs = try ConfigChanges.additions("retention.ms=5000,")
        #expect(pairs.map(\.name) == ["retention.ms"] && pairs.map(\.value) == ["5000"])
        #expect(try ConfigChanges.additions("a=[b,c],d=,,").map(\.value) == ["b,c", ""])
        for wrong in ["a=1,,b=2", ",a=1", ""] {
            #expect(throws: Failure.self) { try ConfigChanges.additions(wrong) }
        }
    }

    @Test func replicaAssignmentMayEndWithSeparator() throws {
        func assignment(_ text: String) throws -> [[Int32]]? {
            try TopicCreation.assignment(
                try ParsedOptions(["--replica-assignment", text], specs: TopicsTool.options))?
                .map { $0.map(\.rawValue) }
        }
        #expect(try assignment("1,1,") == [[1], [1]])
        #expect(try assignment("1:2:,2:1,,") == [[1, 2], [2, 1]])
        #expect(throws: Failure.self) { try assignment("1,,1") }
    }
}
