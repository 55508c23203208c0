import KafkaProtocol
import Testing

@testable import ClusterController
@testable import KafkaWire

/// The data structures that keep the image small and its copies cheap to change.
@Suite struct ImageStorageTests {
    private let topicID = KafkaUUID(high: 7, low: 7)

    private func partition(_ id: Int, on replicas: [Int32] = [1, 2, 3]) -> PartitionImage {
        PartitionImage(
            id: Int32(id), replicas: replicas,
            directories: replicas.map(TestCluster.directory(of:)), isr: replicas)
    }

    @Test(arguments: [1, 2] as [UInt64])
    func sortedMapMatchesDictionary(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var map = SortedMap<Int, Int>()
        var model: [Int: Int] = [:]
        var copies: [(map: SortedMap<Int, Int>, model: [Int: Int])] = []
        for step in 0..<6000 {
            let key = Int.random(in: 0..<700, using: &random)
            // The map grows, shrinks until it is almost empty, and grows again.
            let removes = (2000..<5000).contains(step) || step % 5 == 0
            map[key] = removes ? nil : step
            model[key] = removes ? nil : step
            map.update(key + 1) { $0 += 1 }
            model[key + 1]? += 1
            if step % 500 == 499 { copies.append((map, model)) }
        }
        for (map, model) in copies {
            let keys = model.keys.sorted()
            #expect(map.count == model.count)
            #expect(map.sortedKeys == keys)
            #expect((-1...701).allSatisfy { map[$0] == model[$0] })
            for first in [-1, 13, 350, 699, 700] {
                #expect(map.entries(from: first).map(\.key) == keys.filter { $0 >= first })
            }
            var rebuilt = SortedMap<Int, Int>()
            for key in keys { rebuilt[key] = model[key] }
            #expect(rebuilt == map)
            for key in keys { rebuilt[key] = nil }
            #expect(rebuilt == SortedMap() && rebuilt.sortedKeys.isEmpty)
        }
    }

    @Test func changingACopyOfASortedMapClonesOneLeaf() {
        var map = SortedMap<Int, Int>()
        for key in 0..<2000 { map[key] = key }
        var copy = map
        copy[1000] = -1
        #expect(map[1000] == 1000)
        #expect(copy.leafAddresses.subtracting(map.leafAddresses).count == 1)
        #expect(copy.leafAddresses.count >= 2000 / SortedMap<Int, Int>.maxNodeSize)
    }

    @Test(arguments: [0, 1, 16, 17, 256, 257])
    func partitionListSortsPartitionsThatArriveInAnyOrder(count: Int) {
        var random = SplitMix64(seed: 3)
        var ordered: PartitionList = []
        var shuffled: PartitionList = []
        for id in 0..<count { ordered.put(partition(id)) }
        for id in (0..<count).shuffled(using: &random) {
            #expect(shuffled.partition(Int32(id)) == nil)
            let replaced = [shuffled.put(partition(id, on: [4])), shuffled.put(partition(id))]
            #expect(replaced == [nil, partition(id, on: [4])])
        }
        #expect(shuffled == ordered)
        #expect(
            Array(IteratorSequence(shuffled.makeIterator())) == (0..<count).map { partition($0) })
        #expect(shuffled.indices.allSatisfy { shuffled.partition(Int32($0)) == shuffled[$0] })
        for missing in [Int32.min, -1, Int32(count), .max] {
            #expect(shuffled.partition(missing) == nil)
        }
    }

    @Test func changingOnePartitionOfAPublishedImageClonesOneLeaf() throws {
        var image = MetadataImage.empty
        try image.replay([.topicRecord(.init(name: "t", topicID: topicID))])
        let options = RecordOptions(version: .latestProduction, eligibleLeaderReplicas: true)
        try image.replay(
            (0..<5000).map { .partitionRecord(partition($0).record(of: topicID, options: options)) }
        )
        let published = try #require(image.topics[topicID]).partitions
        let change = PartitionChangeRecord(partitionID: 4321, topicID: topicID, isr: [1, 3])
        try image.replay([.partitionChangeRecord(change)])
        let changed = try #require(image.topics[topicID]).partitions
        let cloned = changed.indices.filter {
            address(of: changed.leaf(at: $0)) != address(of: published.leaf(at: $0))
        }
        #expect(cloned == Array(4320..<4320 + PartitionList.nodeSize))
        #expect(published[4321].isr == [1, 2, 3])
        #expect(changed[4321].isr == [1, 3])
    }

    @Test func partitionWithUpToThreeReplicasNeedsNoHeapAllocation() {
        #expect(MemoryLayout<PartitionImage>.stride <= 88)
        #expect(partition(0, on: [1, 2, 3]).lists.isInline)
        #expect(!partition(0, on: [1, 2, 3, 4]).lists.isInline)
    }

    /// Includes lists that no controller should write, such as an ISR that is not a subset of the
    /// replicas.
    @Test func partitionKeepsEveryListThatARecordSets() throws {
        var random = SplitMix64(seed: 5)
        var image = partition(0)
        var model = ReplicaArrays(
            replicas: [1, 2, 3], directories: image.directories, isr: [1, 2, 3])
        func list(from ids: [Int32], oneIn odds: Int) -> [Int32]? {
            guard Int.random(in: 0..<odds, using: &random) == 0 else { return nil }
            let pool = Int.random(in: 0..<8, using: &random) == 0 ? ids + [.min, 1, 9] : ids
            let count = Int.random(in: 0...pool.count, using: &random)
            return Array(pool.shuffled(using: &random).prefix(count))
        }
        var inline = 0
        for _ in 0..<2000 {
            var change = PartitionChangeRecord()
            change.replicas = list(from: [0, 1, 2, 3], oneIn: 10)
            change.directories = change.replicas?.map { KafkaUUID(high: 1, low: UInt64($0 & 15)) }
            model.replicas = change.replicas ?? model.replicas
            model.directories = change.directories ?? model.directories
            change.isr = list(from: model.replicas, oneIn: 1)
            change.eligibleLeaderReplicas = list(from: model.replicas, oneIn: 2)
            change.lastKnownElr = list(from: model.replicas, oneIn: 2)
            change.addingReplicas = list(from: [], oneIn: 4)
            change.removingReplicas = list(from: [], oneIn: 4)
            model.isr = change.isr ?? model.isr
            model.eligible = change.eligibleLeaderReplicas ?? model.eligible
            model.lastKnown = change.lastKnownElr ?? model.lastKnown
            model.adding = change.addingReplicas ?? model.adding
            model.removing = change.removingReplicas ?? model.removing
            try image.apply(change)
            let read = ReplicaArrays(
                replicas: image.replicas, directories: image.directories, isr: image.isr,
                removing: image.removingReplicas, adding: image.addingReplicas,
                eligible: image.eligibleLeaderReplicas, lastKnown: image.lastKnownELR)
            try #require(read == model && image.lists.arrays == model)
            try #require(image.lists == ReplicaLists(model))
            try #require(image.hasReplica(on: .min) == model.replicas.contains(.min))
            if image.lists.isInline { inline += 1 }
        }
        #expect((200..<1800).contains(inline))
    }

    @Test func brokersAreCountedByStateAndFeature() throws {
        var cluster = try TestCluster(brokers: 3)
        var request = TestCluster.registration(4)
        request.features.append(.init(name: "x", minSupportedVersion: 0, maxSupportedVersion: 1))
        try cluster.register(request)
        try cluster.create("t", partitions: -1, replicas: -1, assignments: [[1, 2]])
        try cluster.heartbeat(1, wantShutDown: true)
        var brokers = cluster.image.brokers
        #expect([brokers.count, brokers.unfencedCount, brokers.activeCount] == [4, 3, 2])
        #expect(brokers.allSupport(MetadataVersion.featureName))
        #expect(brokers.ids(lacking: "x") == [1, 2, 3])
        for id: Int32 in 1...3 {
            #expect(!brokers.allSupport("x"))
            brokers[id] = nil
        }
        #expect(brokers.allSupport("x"))
        #expect([brokers.count, brokers.unfencedCount, brokers.activeCount] == [1, 0, 0])
    }
}

private func address<Element>(of array: [Element]) -> Int {
    array.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) }
}

extension SortedMap {
    /// The address of the storage of each leaf.
    fileprivate var leafAddresses: Set<Int> {
        var iterator = makeIterator()
        var addresses: Set<Int> = []
        while iterator.next() != nil { addresses.insert(address(of: iterator.leaf)) }
        return addresses
    }
}
