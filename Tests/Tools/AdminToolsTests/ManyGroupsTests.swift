import KafkaProtocol
import KafkaWire
import Synchronization
import Testing
import ToolSupport
import ToolTestSupport

@testable import AdminTools

/// Counts the requests with which `consumer-groups` describes many groups.
@Suite struct ManyGroupsTests {
    @Test(arguments: ["--offsets", "--state"])
    func groupsShareRequests(report: String) throws {
        let count = 500
        let keys = Mutex<[APIKey]>([])
        let broker = try FakeBroker.cluster([("t", 1)]) { request in
            keys.withLock { $0.append(request.key) }
            return try Self.respond(to: request, groups: count)
        }
        defer { broker.stop() }
        let result = tools.capture(
            "consumer-groups", "--describe", "--all-groups", report, "--bootstrap-server",
            broker.address)
        #expect(result.code == 0)
        #expect(result.out.split(separator: "\n").count { $0.hasPrefix("group-") } == count)
        let sent = keys.withLock { $0 }
        #expect(sent.count < count / 10)
        #expect(sent.count { $0 == .listOffsets } == (report == "--offsets" ? 1 : 0))
    }

    private static func respond(to request: FakeBroker.Request, groups: Int) throws -> [UInt8]? {
        switch request.key {
        case .findCoordinator: return try FakeBroker.coordinators(request)
        case .listOffsets: return try FakeBroker.offsets(request)
        case .listGroups:
            return try request.respond(
                ListGroupsResponse(groups: (0..<groups).map { .init(groupID: "group-\($0)") }))
        case .consumerGroupDescribe:
            let ids = try request.decoded(ConsumerGroupDescribeRequest.self).groupIDs
            return try request.respond(
                ConsumerGroupDescribeResponse(
                    groups: ids.map { .init(groupID: $0, groupState: "Empty") }))
        case .offsetFetch:
            let topic = OffsetFetchResponse.OffsetFetchResponseTopics(
                name: "t", partitions: [.init(partitionIndex: 0, committedOffset: 40)])
            let asked = try request.decoded(OffsetFetchRequest.self).groups
            return try request.respond(
                OffsetFetchResponse(
                    groups: asked.map { .init(groupID: $0.groupID, topics: [topic]) }))
        default: return nil
        }
    }
}
