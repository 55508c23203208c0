import Foundation
import KafkaProtocol
import KafkaWire
import Testing

@testable import KafkaCoordinators

/// Replays requests recorded from Java Kafka Streams.
@Suite struct RecordedStreamsTests {
    private func requests() throws -> [StreamsGroupHeartbeatRequest] {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../Golden/kafka-streams.txt")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        return try lines.filter { !$0.hasPrefix("#") }.map { line in
            let bytes = try line.matches(of: /../).map { try #require(UInt8($0.output, radix: 16)) }
            var reader = WireReader(bytes.span.bytes)
            return try StreamsGroupHeartbeatRequest(from: &reader, version: 0)
        }
    }

    @Test func aThreadJoinsGetsAllTasksAndLeaves() throws {
        let inputs = ["lines", "others", "rows"]
        let harness = GroupHarness(Dictionary(uniqueKeysWithValues: inputs.map { ($0, 2) }))
        var epoch: Int32 = 0
        var active: Set<StreamsTask> = []
        for var request in try requests() {
            // The group had other members during the recording, so the recorded epochs differ.
            if request.memberEpoch > 0 { request.memberEpoch = epoch }
            let response = harness.heartbeat(request)
            #expect(response.errorCode == 0, "\(response.errorMessage ?? "")")
            epoch = response.memberEpoch
            if let tasks = response.activeTasks { active.formUnion(Set(tasks)) }
        }
        let changelogs = [
            "counts", "pairs-other-join-store", "pairs-this-join-store", "rows", "windows",
        ]
        #expect(
            harness.created.sorted()
                == changelogs.map { "g-\($0)-changelog" } + ["g-words-repartition"])
        #expect(
            active.map { "\($0.subtopology)_\($0.partition)" }.sorted() == [
                "0_0", "0_1", "1_0", "1_1",
            ])
        #expect(harness.describeStreams()?.groupState == "Empty")
    }
}
