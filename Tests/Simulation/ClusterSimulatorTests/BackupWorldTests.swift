import Testing

@testable import ClusterSimulator

/// Clusters that lose all their disks and are restored.
@Suite struct BackupWorldTests {
    /// Seed 9333 restores a share group that was created before the state topic.
    @Test(arguments: [1, 2, 3, 4, 9333] as [UInt64])
    func nothingIsSkippedAndSeedsAreDeterministic(seed: UInt64) throws {
        let options = SimulationOptions(seed: seed, shape: .backups)
        let outcome = Simulation.run(options)
        #expect(outcome.violations == [])
        #expect(outcome.tierCounts[.restore] == options.backups?.losses)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(Simulation.run(again).traceHash == outcome.traceHash)
    }

    @Test func withoutRecoveryPointsTheChecksFailAndTheRestoreWarns() {
        var unseen = ["group version", "group workers skipped", "a transaction is torn"]
        for seed in UInt64(1)...300 where !unseen.isEmpty {
            var options = SimulationOptions(seed: seed, shape: .backups)
            guard options.topology.nodes.count == 1 else { continue }
            options.backups?.deletesPoints = true
            let outcome = Simulation.run(options)
            let seen = unseen.filter { start in
                outcome.violations.contains { $0.hasPrefix(start) }
            }
            #expect(seen.isEmpty || outcome.tierCounts[.warnedRestore] > 0, "seed \(seed)")
            unseen.removeAll(where: seen.contains)
        }
        #expect(unseen == [])
    }
}
