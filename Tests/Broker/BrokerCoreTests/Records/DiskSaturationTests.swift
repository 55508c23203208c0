import Testing

@testable import PartitionCells

/// Tests the choice between the journal and the segments against a model of a disk.
@Suite struct DiskSaturationTests {
    /// A disk, and producers that keep at most 5 MB in flight.
    private struct Model {
        var bytesPerSecond = 131_000_000.0
        var requestsPerSecond = 3000.0
        var partitions = 100
        private var saturation = DiskSaturation(.init())
        private var now: Int64 = 0
        private var backlog = 0.0
        private(set) var switches = 0

        /// Offers so many MB a second. Returns the share of the time without the journal.
        mutating func run(offering rate: Double, seconds: Int64) -> Double {
            let end = now + seconds * 1_000_000_000
            var bypassedNs: Int64 = 0
            while now < end {
                let bytes = min(backlog, 5_000_000)
                let isBypassed = saturation.isSaturated
                let cost =
                    isBypassed
                    ? max(bytes / bytesPerSecond, Double(partitions) / requestsPerSecond)
                    : 2 * bytes / bytesPerSecond
                var elapsed = Int64((cost + 0.0006) * 1e9)
                elapsed += saturation.record(
                    .init(
                        began: now, ended: now + elapsed, bytes: Int(bytes),
                        journaledBytes: isBypassed ? 0 : Int(bytes),
                        segments: isBypassed ? partitions : 0))
                if saturation.isSaturated != isBypassed { switches += 1 }
                if isBypassed { bypassedNs += elapsed }
                backlog = min(backlog - bytes + rate * Double(elapsed) / 1000, 32_000_000)
                now += elapsed
            }
            return Double(bypassedNs) / Double(seconds * 1_000_000_000)
        }
    }

    @Test(arguments: [1.0, 40, 55]) func loadThatFitsTwiceKeepsTheJournal(rate: Double) {
        var model = Model()
        #expect(model.run(offering: rate, seconds: 60) == 0)
    }

    @Test func fastDiskKeepsTheJournalAtAnyLoad() {
        var model = Model()
        model.bytesPerSecond = 3e9
        #expect(model.run(offering: 5000, seconds: 20) == 0)
    }

    @Test(arguments: [75.0, 500]) func excessLoadSyncsSegmentsUntilItFalls(rate: Double) {
        var model = Model()
        #expect(model.run(offering: rate, seconds: 60) > 0.95)
        #expect(model.run(offering: 20, seconds: 60) < 0.08)
        #expect(model.switches == 2)
    }

    @Test(arguments: [false, true]) func roundsPauseOnlyIfThatCarriesMore(helps: Bool) {
        var gathering = RoundGathering()
        var paused = 0
        for window in 0..<Int64(100) {
            let began = window * 500_000_000
            let round = DiskSaturation.Round(
                began: began, ended: began + 40_000_000, bytes: 2 << 20, segments: 100)
            let pause = gathering.pause(after: round)
            #expect(pause <= 25_000_000)
            if pause > 0 { paused += 1 }
            gathering.windowEnded(rate: (pause > 0) == helps ? 0.11 : 0.08)
        }
        #expect(helps ? paused > 90 : paused < 10)
    }

    @Test func trialsBecomeRareIfTheDiskLacksRequests() {
        var model = Model()
        model.partitions = 1000
        #expect(model.run(offering: 500, seconds: 600) < 0.04)
        #expect((2...14).contains(model.switches))
    }
}
