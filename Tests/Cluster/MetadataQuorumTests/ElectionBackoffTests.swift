import KafkaWire
import Testing

@testable import MetadataQuorum

@Suite struct ElectionBackoffTests {
    @Test func growsWithEachFruitlessEpochUntilACommit() {
        var backoff = ElectionBackoff()
        let extras = [4, 40, 41, 41, 42, 43, 44, 45].map { (epoch: Int32) in
            backoff.entered(LeaderEpoch(epoch))
            return backoff.extraMs
        }
        #expect(extras == [0, 0, 0, 0, 3000, 6000, 12_000, 12_000])
        backoff.committed()
        backoff.entered(LeaderEpoch(46))
        #expect(backoff.extraMs == 0)
    }
}
