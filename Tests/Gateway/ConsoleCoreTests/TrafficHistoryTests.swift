import Testing

@testable import ConsoleCore

@Suite struct TrafficHistoryTests {
    private func interval(_ number: Int64, topics: Int = 2) -> TrafficHistory.Interval {
        var interval = TrafficHistory.Interval(from: number * 10_000, to: (number + 1) * 10_000)
        for topic in 0..<topics { interval.written["t\(topic)"] = (100, 1000) }
        interval.read[.init(group: "g", topic: "t0")] = (50, number)
        return interval
    }

    @Test func sumsOnlyTheSelectedTopicsAndGroups() {
        var history = TrafficHistory()
        history.append(interval(7))
        func point(_ topics: [String], _ groups: [String]) -> TrafficHistory.Point? {
            history.points(topics: topics.contains, groups: groups.contains).first
        }
        #expect(
            point(["t0", "t1"], ["g"])
                == .init(time: 80_000, records: 20, bytes: 200, consumed: 5, lag: 7))
        let hidden = TrafficHistory.Point(
            time: 80_000, records: 10, bytes: 100, consumed: 0, lag: 0)
        #expect(point(["t1"], ["g"]) == hidden && point(["t0"], []) == hidden)
    }

    @Test func keepsOneHour() {
        var history = TrafficHistory()
        for number in 0..<Int64(400) { history.append(interval(number)) }
        let times = history.points(topics: { _ in true }, groups: { _ in true }).map(\.time)
        #expect(times.count == 360 && times.last == 4_000_000)
    }

    @Test func mergesIntervalsBeyondTheLimit() {
        var history = TrafficHistory()
        let topics = TrafficHistory.maxValues / 4 - 2
        for number in 0..<Int64(4) { history.append(interval(number, topics: topics)) }
        #expect(history.count == TrafficHistory.maxValues)
        history.append(interval(4, topics: topics))
        let points = history.points(topics: { $0 == "t0" }, groups: { _ in true })
        #expect(points.map(\.lag) == [1, 2, 3, 4] && points.allSatisfy { $0.records == 10 })
    }

    @Test(arguments: [0, 1] as [Int64]) func shortLivedGroupsDoNotAccumulate(records: Int64) {
        var history = TrafficHistory()
        let groups = TrafficHistory.maxValues / 3
        for number in 0..<Int64(6) {
            var next = interval(number)
            for group in 0..<groups {
                next.read[.init(group: "\(number)-\(group)", topic: "t0")] = (records, 1)
            }
            history.append(next)
            #expect(history.count <= TrafficHistory.maxValues)
        }
        let newest = history.points(topics: { _ in true }, groups: { $0 != "g" }).last
        #expect(newest?.time == 60_000 && newest?.lag == Int64(groups))
    }

    @Test func unknownFiguresAreNotZero() {
        var history = TrafficHistory()
        var failed = interval(0)
        failed.knows.records = false
        history.append(failed)
        let point = history.points(topics: { _ in true }, groups: { _ in true }).first
        #expect(point == .init(time: 10_000, records: nil, bytes: nil, consumed: 5, lag: nil))
    }
}
