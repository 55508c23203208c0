import KafkaWire
import Testing

@testable import RemoteLog

/// Reads across the segments of two leaders, which rolled at different offsets.
@Suite struct OverlappingSegmentTests {
    @Test func continuesIntoPartlyUsedSegmentWhileItsIndexDownloads() throws {
        let partition = try CachedPartition()
        for _ in 0..<3 { try partition.append(size: 300) }
        try partition.upload()
        let successor = try CachedPartition(indexIntervalBytes: 4096)
        try successor.fill(20)
        let original = try #require(successor.segments.first)
        var overlapping = original
        overlapping.key = "t/successor"
        overlapping.used = Offset(3)..<original.offsets.upperBound
        partition.store.objects[overlapping.logKey] = successor.store.objects[original.logKey]
        partition.store.objects[overlapping.indexesKey] =
            successor.store.objects[original.indexesKey]
        partition.segments.append(overlapping)
        partition.latencyMs = 10

        var offset = try partition.read(.zero).offsets.upperBound
        #expect(offset == Offset(3))
        while offset < overlapping.used.upperBound {
            let records = try partition.read(offset)
            try #require(records.block != nil && records.offsets.contains(offset))
            offset = records.offsets.upperBound
        }
    }
}
