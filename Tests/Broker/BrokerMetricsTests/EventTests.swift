import KafkaWire
import Testing

@testable import BrokerMetrics

/// Tests which events are logged, and their format.
@Suite struct EventTests {
    private let event = NodeEvent.replication(
        .fetchFailed(leader: 3, partitions: 12, reason: "refused")
    ).words

    @Test func eventHasMessageAndFields() {
        #expect(event.text == "fetch from broker 3 failed (12 partitions), retrying: refused")
        #expect(event.name == "fetch-failed" && event.level == .warn)
        #expect(event.component == .replication)
        #expect(event.fields.map(\.name) == ["leader", "partitions", "reason"])
        let sibling = NodeEvent.log(
            .replicaMoved(
                TopicPartition(topic: "t", partition: 1), from: "/a", to: "/b"))
        #expect(sibling.words.text == "moved t-1 from /a to /b")
        #expect(sibling.words.level == .info)
    }

    /// The event gives the cause, the effect and the remedy, and has machine-readable fields.
    @Test func recoveryEventNamesSetAsideFiles() {
        let event = NodeEvent.recovery(
            .logEndSetAside(
                path: "/d/t-0", end: Offset(7), files: 2, bytes: 300, kept: "/d/t-0/set-aside-7")
        ).words
        for word in ["/d/t-0 to offset 7", "2 files", "/d/t-0/set-aside-7", "martlet set-aside"] {
            #expect(event.text.contains(word))
        }
        #expect(event.fields.map(\.value) == ["/d/t-0", "7", "2", "300", "/d/t-0/set-aside-7"])
    }

    /// A leader change is informational; the loss of a majority is a warning.
    @Test func theQuorumWarnsWhenItHasNoMajority() {
        let lost = NodeEvent.quorum(.majorityLost(silentMs: 3000)).words
        #expect(lost.level == .warn && lost.text.contains("for 3000 ms"))
        let leads = NodeEvent.quorum(.leads(LeaderEpoch(3), from: Offset(9))).words
        #expect(leads.text == "metadata quorum: this node became the leader of epoch 3 at offset 9")
        #expect(leads.level == .info && leads.component == .quorum)
    }

    /// A component inherits the level of `root` unless it has its own.
    @Test func levelsAreByComponent() {
        var levels = EventLevels(.warn)
        #expect(levels[.replication] == .warn && levels[.root] == .warn)
        levels.set(.root, to: .error)
        levels.set(.storage, to: .debug)
        #expect(levels[.replication] == .error && levels[.storage] == .debug)
        levels.set(.storage, to: nil)
        #expect(levels[.storage] == .error)
        levels.set(.root, to: nil)
        #expect(levels == EventLevels(.warn))
    }

    @Test(arguments: [(EventLevel.info, true), (.warn, true), (.error, false)])
    func filtersEventsBelowLevel(level: EventLevel, isWritten: Bool) {
        var filter = EventFilter()
        #expect((filter.admit(event, EventLevels(level), now: 0) != nil) == isWritten)
    }

    /// Covers the limit and events beyond it. The first event of the next minute reports the number
    /// suppressed.
    @Test func rateLimitsRepeatedEvents() {
        var filter = EventFilter()
        let levels = EventLevels()
        for _ in 0..<event.linesPerMinute {
            #expect(filter.admit(event, levels, now: 5) == 0)
        }
        for _ in 0..<3 { #expect(filter.admit(event, levels, now: 60_004) == nil) }
        let other = NodeEvent.replication(.fetchResumed(leader: 3)).words
        #expect(filter.admit(other, levels, now: 60_004) == 0)
        #expect(filter.admit(event, levels, now: 60_005) == 3)
        #expect(filter.admit(event, levels, now: 60_005) == 0)
    }
}
