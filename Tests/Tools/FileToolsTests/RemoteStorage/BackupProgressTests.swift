import Testing

@testable import FileTools

/// Tests when `martlet remote-storage backup` restarts its timeout.
@Suite struct BackupProgressTests {
    /// One partition stays at 100 bytes in the first two attempts, while the others are uploaded.
    @Test(arguments: [false, true])
    func failingAttemptsMustReachANewMinimum(isFailing: Bool) {
        var pending = BackupCommand.PendingBytes()
        let reported: [Int64] = [500, 100, 0, 400, 100, 0, 300, 50]
        let progress = reported.map { pending.update(to: $0, isFailing: isFailing) }
        let expected: [Bool] = [false, true, false, false, !isFailing, false, false, true]
        #expect(progress == expected)
    }
}
