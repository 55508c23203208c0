import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// A share consumer reports the brokers and topics that it waits for, and keeps retrying.
@Suite struct ShareProblemTests {
    /// Reads in vain for some seconds, and returns all reports so far.
    private func reports(_ group: ScriptedShareGroup, after seconds: Int) throws -> [String] {
        #expect(try group.read(timeout: .seconds(seconds)).isEmpty)
        return group.driver.outputs.compactMap {
            switch $0 {
            case .waiting(let subject, let reason): "\(subject): \(reason.prefix { $0 != "." })"
            case .waitEnded(let subject): "\(subject): ended"
            default: nil
            }
        }
    }

    @Test func reportsAnUnreachableClusterUntilItStarts() throws {
        let group = ScriptedShareGroup()
        group.driver.unreachable = [0, 1]
        let refused = ["broker b0:9092: refused", "broker b1:9092: refused"]
        #expect(try reports(group, after: 2) == [])
        #expect(try reports(group, after: 3).sorted() == refused)
        #expect(try reports(group, after: 25).count == 2)
        #expect(try reports(group, after: 5).count == 4)
        group.driver.unreachable = []
        group.available[0] = 0..<1
        #expect(try group.read().offsets == [0])
        #expect(try reports(group, after: 2).count { $0.hasSuffix("ended") } == 2)
    }

    /// Broker 0 is the group coordinator, and each broker leads a partition.
    @Test(arguments: [Int32(0), 1]) func reportsOneLostBroker(broker: Int32) throws {
        let group = ScriptedShareGroup(brokers: [0, 1])
        #expect(try reports(group, after: 10) == [])
        group.driver.unreachable = [broker]
        group.driver.drop(broker)
        #expect(try reports(group, after: 6) == ["broker b\(broker):9092: refused"])
    }

    @Test func reportsAWrongAdvertisedAddress() throws {
        let group = ScriptedShareGroup()
        group.cluster.brokers = [7]
        group.driver.unreachable = [7]
        #expect(try reports(group, after: 6) == ["broker b7:9092: refused"])
    }

    @Test func reportsABrokerThatDoesNotRespond() throws {
        let group = ScriptedShareGroup()
        group.cluster.on(ShareGroupHeartbeatRequest.self) { _, _ in nil }
        let expected = "broker b0:9092: no response to a ShareGroupHeartbeat request"
        #expect(try reports(group, after: 8) == [expected])
    }

    @Test func ignoresAnUnneededBrokerAndAShortOutage() throws {
        let group = ScriptedShareGroup()
        group.driver.unreachable = [1]
        #expect(try reports(group, after: 10) == [])
        group.driver.drop(0)
        #expect(try reports(group, after: 10) == [])
    }

    @Test func reportsAMissingTopicUntilItIsCreated() throws {
        let group = ScriptedShareGroup()
        group.cluster.topics[0].errorCode = KafkaError.unknownTopicOrPartition.code
        #expect(try reports(group, after: 5) == ["topic t: it does not exist"])
        group.cluster.topics[0].errorCode = 0
        group.available[0] = 0..<1
        #expect(try group.read().offsets == [0])
        #expect(try reports(group, after: 2).last == "topic t: ended")
    }
}
