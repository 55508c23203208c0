import KafkaProtocol
import KafkaText
import KafkaWire
import Testing

@testable import KafkaCoordinators

/// Runs a sweep to its end, and returns the result of each slice.
func slices<Page>(_ slice: (inout Sweep, inout WorkBudget) -> Page) -> [Page] {
    var sweep = Sweep()
    var pages: [Page] = []
    while !sweep.isFinished {
        var budget = WorkBudget()
        pages.append(slice(&sweep, &budget))
    }
    return pages
}

/// Runs a removal to its end, and returns the work of each slice.
private func work(
    toRemove topics: [TopicRemoval.Topic], _ advance: (inout TopicRemoval, inout WorkBudget) -> Void
) -> [Int] {
    var removal = TopicRemoval(topics)
    var spent: [Int] = []
    while !removal.isFinished {
        var budget = WorkBudget()
        advance(&removal, &budget)
        spent.append(budget.spent)
    }
    return spent
}

extension GroupMachine {
    /// Removes a deleted topic, and returns the work of each slice.
    @discardableResult func topicDeleted(_ name: String, _ id: KafkaUUID) -> [Int] {
        work(toRemove: [(name, id)]) { $0.advance(in: self, &$1) }
    }
}

extension ShareMachine {
    /// Removes a deleted topic, and returns the work of each slice.
    @discardableResult func topicDeleted(_ id: KafkaUUID) -> [Int] {
        work(toRemove: [("", id)]) { $0.advance(in: self, &$1) }
    }
}

/// Counts the work of tasks that concern all groups or transactional ids of a shard.
@Suite struct SliceTests {
    /// Returns a shard whose groups have each committed an offset in the topic "t".
    private func harness(groups count: Int) -> GroupHarness {
        let harness = GroupHarness(["t": 1, "u": 1])
        harness.step { machine in
            machine.write((0..<count).map { commit("g\($0)", "t", atMs: harness.nowMs) })
        }
        return harness
    }

    private func commit(
        _ group: String, _ topic: String, _ partition: Int32 = 0, atMs: Int64 = 0
    ) -> GroupRecord {
        var value = OffsetCommitValue()
        value.offset = 1
        value.commitTimestamp = atMs
        return .offsetCommit(.init(group: group, topic: topic, partition: partition), value)
    }

    @Test(arguments: [200, 2000]) func deletingAnUnreadTopicVisitsNoGroup(_ count: Int) {
        harness(groups: count).step { #expect($0.topicDeleted("u", StubMetadata.id("u")) == [1]) }
    }

    @Test func deletingATopicOfManyGroupsTakesSlices() throws {
        let harness = harness(groups: 2000)
        harness.step { $0.write([commit("g7", "u")]) }
        harness.step { machine in
            let spent = machine.topicDeleted("t", StubMetadata.id("t"))
            #expect(spent.count > 10 && spent.allSatisfy { $0 < WorkBudget.slice + 20 })
        }
        try harness.reload()
        #expect(harness.shard.read(\.offsets.committed.groupIDs) == ["g7"])
    }

    @Test func expiryTakesSlicesAndReachesEveryGroup() throws {
        let harness = harness(groups: 3000)
        harness.settings.offsetsRetentionMs = 1000
        harness.nowMs += harness.settings.offsetsRetentionCheckIntervalMs
        var counts = [3000]
        while try #require(harness.shard.nextDeadline) <= harness.nowMs {
            harness.step { $0.timersDue(harness.now, expiryMs: harness.nowMs) }
            counts.append(try #require(harness.shard.read(\.groups.count)))
        }
        #expect(counts.last == 0)
        #expect(zip(counts, counts.dropFirst()).allSatisfy { $0 - $1 <= WorkBudget.slice })
    }

    @Test func transactionalIDsAreListedAndExpiredInSlices() throws {
        let machine = TransactionMachine(coordinatorEpoch: LeaderEpoch(0))
        var now = ClockReading(wallMs: 0, monotonicMs: 0)
        machine.loaded(now)
        for number in Int64(0)..<2500 {
            var transaction = Transaction(id: ProducerID(number), timeoutMs: 1000, now: 0)
            transaction.producer.epoch = 0
            machine.step("id\(number)", to: transaction, now)
        }
        let pages = slices { machine.list(TransactionFilter(), now, &$0, &$1) }
        #expect(pages.map(\.count) == [1000, 1000, 500])
        let later = machine.settings.idExpirationMs + machine.settings.expiryCheckMs
        now = ClockReading(wallMs: later, monotonicMs: later)
        var counts: [Int] = []
        while let due = machine.nextDeadline, due <= later {
            machine.timersDue(now, expiryMs: later)
            counts.append(machine.transactions.count)
        }
        #expect(counts == [1500, 500, 0])
    }

    @Test func shareStateOfATopicIsFoundByItsIndex() {
        let machine = ShareMachine()
        machine.write(
            (0..<2500).map {
                .snapshot(
                    .init(groupID: "g\($0)", topicID: StubMetadata.id("t"), partition: 0),
                    ShareSnapshotValue(ShareState(), epoch: 0, createdMs: 0, writtenMs: 0))
            })
        #expect(machine.topicDeleted(StubMetadata.id("u")) == [1])
        #expect(machine.topicDeleted(StubMetadata.id("t")) == [1001, 1001, 501])
        #expect(machine.sharePartitionCount == 0)
    }

    @Test(arguments: 0..<5 as Range<UInt64>) func theTopicIndexMatchesAScan(_ seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let machine = GroupMachine(random: random)
        let topics = ["t", "u", "v"]
        for step in Int64(0)..<600 {
            let group = "g\(random.next() % 6)"
            let topic = topics[Int(random.next() % 3)]
            let partition = Int32(random.next() % 2)
            let producer = ProducerID(Int64(random.next() % 2))
            let record = commit(group, topic, partition)
            switch random.next() % 6 {
            case 0: machine.replay(record, at: Offset(step), by: .coordinator)
            case 1: machine.replay(record, at: Offset(step), by: .producer(producer, epoch: 0))
            case 2: machine.offsets.end(producer, isCommit: step % 3 > 0)
            default:
                machine.replay(
                    .tombstone(group, topic, partition), at: Offset(step), by: .coordinator)
            }
            let maps = [machine.offsets.committed] + machine.offsets.pending.values
            let scanned = maps.flatMap { map in
                map.groupIDs.filter { map.partitions($0, topic) != nil }
            }
            #expect(machine.offsets.groups(in: topic) == Set(scanned.map { UTF8Key($0) }))
        }
    }

    @Test(arguments: 0..<5 as Range<UInt64>) func aSweepVisitsEachLastingEntryOnce(_ seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var table = SlotTable<Int, Int>()
        var model: [Int: Int] = [:]
        func set(_ value: Int?, of key: Int) {
            table[key] = value
            model[key] = value
        }
        for key in 0..<5000 { set(key, of: key) }
        var removed: Set<Int> = []
        let visited = slices { sweep, budget in
            for _ in 0..<300 {
                let key = Int(random.next() % 6000)
                let value = random.next() % 2 == 0 ? nil : -key
                set(value, of: key)
                if value == nil { removed.insert(key) }
            }
            var keys: [Int] = []
            while let entry = table.next(&sweep, &budget) { keys.append(entry.key) }
            return keys
        }
        let lasting = visited.joined().filter { $0 < 5000 && !removed.contains($0) }
        #expect(lasting.sorted() == (0..<5000).filter { !removed.contains($0) })
        #expect(Dictionary(uniqueKeysWithValues: table.map { ($0.key, $0.value) }) == model)
        #expect(table.count == model.count)
    }
}
