import KafkaWire
import Testing

@Suite struct BackoffTests {
    @Test(arguments: [(0, 100), (1, 100), (2, 200), (4, 800), (5, 1000), (90, 1000)])
    func doublesAfterEachFailure(failures: Int, delay: Int64) {
        let backoff = Backoff(first: 100, longest: 1000)
        #expect(backoff.delay(after: failures) == delay)
        var random = SplitMix64(seed: 3)
        let pauses = Set((0..<50).map { _ in backoff.pause(after: failures, using: &random) })
        #expect(pauses.count > 1)
        for pause in pauses { #expect(abs(pause - delay) <= delay / 5) }
    }

    @Test func countsFailuresUntilReset() {
        var backoff = Backoff(first: 50, longest: 300)
        let delays = (0..<5).map { _ in backoff.next() }
        #expect(delays == [50, 100, 200, 300, 300])
        backoff.reset()
        #expect(backoff.next() == 50)
    }

    @Test func staysInTheUpperHalfAtTheMaximum() {
        var backoff = Backoff(first: 50, longest: 200)
        var random = SplitMix64(seed: 3)
        let delays = (0..<100).map { _ in backoff.next(using: &random) }
        #expect(delays.prefix(3) == [50, 100, 200])
        #expect(delays.dropFirst(3).allSatisfy { (100...200).contains($0) })
        #expect(Set(delays.suffix(20)).count > 1)
    }
}
