import Testing

@testable import BrokerMetrics

private let produce = RequestKind(apiKey: 0)
private let millisecond: Int64 = 1_000_000

/// Tests how request time is divided into phases.
@Suite struct RequestTimesTests {
    /// Two requests arrive in one read. The second waits for the first, and the responses are sent
    /// together.
    @Test func requestsOfOneReadWaitForEachOther() {
        let meter = LoopMeter()
        meter.arrived(now: 1_000 * millisecond)
        for begin in [1_000, 1_002] {
            let request = meter.begin(produce, version: 12, now: Int64(begin) * millisecond)
            meter.leave(request)
        }
        meter.read(now: 1_005 * millisecond)
        meter.sent(now: 1_006 * millisecond)
        #expect(meter.metrics.milliseconds(.requestQueue) == 2)
        #expect(meter.metrics.milliseconds(.local) == 2 + 3)
        #expect(meter.metrics.milliseconds(.responseSend) == 4 + 1)
        #expect(meter.metrics.milliseconds(.remote) == 0)
        #expect(meter.metrics.milliseconds(.total) == 6 + 6)
        #expect(meter.metrics[produce]?.countsByVersion.last == 2)
    }

    /// A request waits for the disk and then for the response to an earlier request.
    @Test func separatesWaitTimeFromWorkTime() throws {
        let meter = LoopMeter()
        meter.arrived(now: 10 * millisecond)
        var request: RequestTimes? = meter.begin(
            produce, version: 0, now: 10 * millisecond)
        request?.parked = 11 * millisecond
        meter.read(now: 31 * millisecond)
        meter.answer(&request)
        meter.read(now: 36 * millisecond)
        meter.leave(try #require(request))
        meter.read(now: 37 * millisecond)
        meter.sent(now: 37 * millisecond)
        #expect(meter.metrics.milliseconds(.local) == 1 + 1)
        #expect(meter.metrics.milliseconds(.remote) == 20)
        #expect(meter.metrics.milliseconds(.responseQueue) == 5)
        #expect(meter.metrics.milliseconds(.total) == 27)
    }

    /// If the caller never reports responses as sent, their times are still recorded and only a
    /// bounded number is retained.
    @Test(arguments: [(LoopMeter.maxUnsent, 0.0), (LoopMeter.maxUnsent + 1, 1024.0)])
    func limitsUnsentResponses(answers: Int, added: Double) {
        let meter = LoopMeter()
        meter.arrived(now: 0)
        for _ in 0..<answers {
            let request = meter.begin(produce, version: 1, now: millisecond)
            meter.leave(request)
        }
        #expect(meter.metrics[produce]?.count == answers)
        #expect(meter.metrics.milliseconds(.requestQueue) == added)
    }

    @Test func percentilesCountRequestsThatTookNoTime() throws {
        var statistics = RequestStatistics()
        for number in 1...100 {
            var request = RequestTimes(kind: produce, version: 3, weight: 1, arrived: 0, begun: 0)
            // One request in four waits, for 1 to 25 ms.
            request.answered = number.isMultiple(of: 4) ? Int64(number / 4) * millisecond : 0
            request.left = request.answered
            request.handled = request.left
            statistics.count(version: 3)
            statistics.add(request, sent: request.handled)
        }
        let remote = statistics.milliseconds(in: .remote, at: [0.5, 0.75, 0.9, 0.99, 1])
        #expect(remote[0] == 0 && remote[1] == 0)
        for (value, expected) in zip(remote[2...], [15.0, 24, 25]) {
            #expect(abs(value - expected) <= expected / 100)
        }
        #expect(statistics.milliseconds(in: .throttle, at: [0.5, 0.999]) == [0, 0])
        #expect(statistics.totalMilliseconds(in: .remote) == 325)
    }

    /// In a busy minute only a sample of the requests is timed. Sums and percentiles are
    /// unaffected.
    @Test func samplesTimingUnderLoad() {
        var statistics = RequestStatistics()
        let count = 4 * RequestStatistics.timingInterval
        var timed = 0
        for number in 0..<count {
            var request = RequestTimes(
                kind: produce, version: 3, weight: statistics.nextWeight, arrived: 0, begun: 0)
            statistics.count(version: 3)
            guard request.isTimed else { continue }
            timed += 1
            // Half of them wait, for 5 ms.
            request.answered = number % 64 < 32 ? 0 : 5 * millisecond
            request.left = request.answered
            request.handled = request.left
            statistics.add(request, sent: request.handled)
        }
        #expect(statistics.milliseconds(in: .remote, at: [0.49]) == [0])
        #expect(abs(statistics.milliseconds(in: .remote, at: [0.51])[0] - 5) < 0.05)
        #expect(statistics.totalMilliseconds(in: .remote) == Double(count / 2 * 5))
        #expect(statistics.count == count)
        let sampled = 3 * RequestStatistics.timingInterval / RequestStatistics.sampled
        #expect(timed == RequestStatistics.timingInterval + sampled)
    }

    @Test func percentilesForgetAfterTwoMinutes() {
        let meter = LoopMeter()
        meter.turn(now: 60_000 * millisecond)
        meter.arrived(now: 60_000 * millisecond)
        let request = meter.begin(produce, version: 1, now: 60_000 * millisecond)
        meter.leave(request)
        meter.sent(now: 60_500 * millisecond)
        func slowest() -> Double? { meter.metrics[produce]?.milliseconds(in: .total, at: [1])[0] }
        for minute in 2...3 {
            meter.turn(now: Int64(minute * 60_000 - 1) * millisecond)
            #expect((slowest() ?? 0) >= 495)
            meter.turn(now: Int64(minute * 60_000) * millisecond)
        }
        #expect(slowest() == 0)
        #expect(meter.metrics[produce]?.count == 1)
    }

    @Test(arguments: [(119_999, true), (120_000, false), (3_600_000, false)])
    func percentilesAgeWhileTheLoopSleeps(sleptMs: Int64, isKept: Bool) {
        let meter = LoopMeter()
        meter.turn(now: 0)
        meter.arrived(now: millisecond)
        meter.leave(meter.begin(produce, version: 1, now: millisecond))
        meter.sent(now: 500 * millisecond)
        meter.turn(now: sleptMs * millisecond)
        let slowest = meter.metrics[produce]?.milliseconds(in: .total, at: [1])[0] ?? -1
        #expect(isKept ? slowest >= 490 : slowest == 0)
    }

    @Test func sumsLoops() {
        var total = LoopMetrics()
        for loop in 1...3 {
            let meter = LoopMeter()
            meter.failed(produce, error: 6)
            meter.arrived(now: 0)
            for _ in 0..<loop {
                let request = meter.begin(produce, version: Int16(loop), now: 0)
                meter.leave(request)
            }
            meter.sent(now: Int64(loop) * millisecond)
            total.merge(meter.metrics)
        }
        #expect(total[produce]?.countsByVersion == [0, 1, 2, 3])
        #expect(total[produce]?.errors == [6: 3])
        #expect(total.milliseconds(.total) == 1 + 4 + 9)
    }
}

extension LoopMetrics {
    fileprivate func milliseconds(_ phase: RequestPhase) -> Double {
        self[produce]?.totalMilliseconds(in: phase) ?? 0
    }
}
