import Testing

@testable import BrokerMetrics

/// Tests estimating a record's write time from samples of the log end offset.
@Suite struct OffsetTimelineTests {
    @Test func interpolatesBetweenSamples() {
        var timeline = OffsetTimeline()
        timeline.note(end: 100, wallMs: 1_000)
        timeline.note(end: 200, wallMs: 2_000)
        #expect(timeline.writeTime(of: 99) == nil)
        #expect(timeline.writeTime(of: 100) == 1_005)
        #expect(timeline.writeTime(of: 150) == 1_505)
        #expect(timeline.writeTime(of: 200) == nil)
        #expect(timeline.begin == 1_000 && timeline.end == 200)
    }

    /// A record written after an idle period is not dated within that period.
    @Test func detectsPauseBetweenSamples() {
        var timeline = OffsetTimeline()
        for second in 0...600 { timeline.note(end: 10, wallMs: Int64(second) * 1_000) }
        timeline.note(end: 11, wallMs: 601_000)
        #expect(timeline.readings.count == 3)
        #expect(timeline.writeTime(of: 10) == 600_500)
    }

    /// A day of samples fits within the limit, and large lags stay accurate to a few percent.
    @Test func thinsOldSamples() throws {
        var timeline = OffsetTimeline()
        for second in 0..<86_400 {
            timeline.note(end: Int64(second) * 7, wallMs: Int64(second) * 1_000)
        }
        #expect(timeline.readings.count <= OffsetTimeline.limit)
        for age in [1, 60, 3_600, 80_000] {
            let written = try #require(timeline.writeTime(of: Int64(86_399 - age) * 7))
            #expect(abs(written - Int64(86_399 - age) * 1_000) <= 1_000)
        }
    }

    @Test func truncationDropsLaterSamples() {
        var timeline = OffsetTimeline()
        for second in 0..<10 {
            timeline.note(end: Int64(second) * 10, wallMs: Int64(second) * 1_000)
        }
        timeline.note(end: 45, wallMs: 20_000)
        #expect(timeline.end == 45)
        #expect(timeline.writeTime(of: 39) == 3_950)
        #expect(timeline.writeTime(of: 44).map { $0 > 4_000 } == true)
    }
}
