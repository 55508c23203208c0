import Testing

@testable import ConnectWorkerCore

@Suite struct WriteSizeTests {
    private var size = WriteSize(limit: 500, pollInterval: .seconds(300), stopTimeout: .seconds(5))

    /// Performs full writes to a system with these costs, and returns their sizes.
    private mutating func write(_ count: Int, fixed: Duration = .zero, each: Duration) -> [Int] {
        (0..<count).map { _ in
            let records = size.records
            size.measure(records, took: fixed + each * records)
            return records
        }
    }

    @Test mutating func keepsTheLimitForFastSystems() {
        #expect(write(5, each: .milliseconds(4)) == [500, 500, 500, 500, 500])
    }

    @Test mutating func shrinksForSlowRecordsAndGrowsAgain() {
        #expect(write(3, each: .milliseconds(35)) == [500, 71, 71])
        #expect(write(5, each: .milliseconds(1)) == [71, 142, 284, 500, 500])
    }

    @Test(arguments: [3, 10, 200])
    mutating func keepsThroughputIfEachWriteHasFixedCost(seconds: Int) {
        let sizes = write(30, fixed: .seconds(seconds), each: .microseconds(10))
        #expect(sizes.suffix(10).allSatisfy { $0 >= 500 }, "\(sizes)")
    }

    @Test mutating func leavesLargeWritesOnceRecordsAreSlow() {
        _ = write(10, fixed: .seconds(10), each: .zero)
        #expect(write(4, each: .milliseconds(400)) == [500, 6, 6, 6])
    }

    @Test mutating func ignoresPartialWritesUnlessTheyCostTheMembership() {
        size.measure(10, took: .seconds(299))
        #expect(size.records == 500)
        size.measure(300, took: .seconds(300))
        #expect(size.records == 2)
    }
}

@Suite struct HeldRecordsTests {
    @Test func returnsRecordsOfOneTopicInTheirOrder() {
        var held = HeldRecords<String>()
        held.add([(7, 10, "later"), (2, 20, "denied")], of: "a")
        held.add([(3, 5, "other")], of: "b")
        #expect(held.bytes == 35 && held.topics == ["a", "b"])
        #expect(held.take("a").map(\.record) == ["denied", "later"])
        #expect(held.bytes == 5 && !held.contains("a") && held.contains("b"))
    }
}
