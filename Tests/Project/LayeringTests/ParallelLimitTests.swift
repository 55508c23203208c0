import Synchronization
import TestSupport
import Testing

/// Fails if a toolchain ignores the experimental variable that `ParallelTests` sets.
@Suite struct ParallelLimitTests {
    private static let running = Atomic(0)

    @Test(arguments: 0..<64)
    func suspendedCasesCountTowardsTheLimit(_: Int) async {
        let count = Self.running.add(1, ordering: .relaxed).newValue
        #expect(count <= ParallelTests.limit)
        for _ in 0..<64 { await Task.yield() }
        Self.running.subtract(1, ordering: .relaxed)
    }
}
