import Iceberg
import KafkaConfig
import TableTestSupport
import TableWriterCore
import Testing

/// Another engine sets the table back to an earlier snapshot while the writer is between two steps.
@Suite struct RollbackTests {
    /// Lets the writer catch up, and returns the update that returns to that snapshot.
    private func checkpoint(_ lake: Lake, _ shell: Shell) throws -> TableUpdate {
        try shell.expectComplete()
        let id = try #require(try lake.table().metadata.currentSnapshot?.id)
        return .setRef("main", SnapshotRef(snapshotID: id))
    }

    /// Each argument is the number of polls that precede the rollback.
    @Test(arguments: 0..<6) func aWideningDoesNotHideIt(polls: Int) throws {
        let lake = Lake()
        lake.produce(["n": 1], widening: #""w":1"#)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(["n": 2])
        lake.produce(["n": 3], widening: #""w":0.5"#)
        shell.run(polls)
        try lake.update(rollback)
        shell.run(6)
        try shell.expectComplete()
    }

    @Test(arguments: 0..<6) func aRebuildIsNotRefusedForIt(polls: Int) throws {
        let lake = Lake("upsert")
        lake.produce(0..<2)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(bad: "?", key: "k0")
        lake.produce(nil, key: "k0")
        try shell.expectComplete()
        try shell.request(.rebuild(allowsDataLoss: false))
        shell.run(polls)
        try lake.update(rollback)
        shell.run(20)
        try shell.expectComplete()
        #expect(shell.status.request?.isRefused == false)
    }

    @Test(arguments: [true, false]) func aTakeoverDoesNotHideIt(keepsSnapshot: Bool) throws {
        let lake = Lake()
        lake.produce(0..<2)
        let first = try Shell(lake)
        let rollback = try checkpoint(lake, first)
        lake.produce(2..<4)
        try first.expectComplete()
        try lake.update(keepsSnapshot ? rollback : .removeRef("main"))
        let restored = try Shell(lake, environment: lake.environment(cluster: "restored"))
        try restored.request(.resume)
        if !keepsSnapshot {
            restored.expectStopped("rolled back or replaced", "martlet tables rebuild")
            try restored.request(.rebuild(allowsDataLoss: false))
            restored.run(20)
        }
        try restored.expectComplete()
    }
}
