import ListeningSockets
import LogStorage
import NIOConcurrencyHelpers
import NIOPosix
import Testing

@testable import MartletServer

/// The reserve of file descriptors, and the retries when none is free.
@Suite struct DescriptorLimitTests {
    private let disk = MemoryFileSystem()

    private func exhaust(code: Int32 = 24) {
        disk.fail(.init(operation: "create", code: code, isPermanent: true))
    }

    @Test(arguments: [(1044, 768, 896), (220, 136, 168), (60, 20, 30), (10, 0, 0)])
    func reservesDescriptorsForFiles(limit: Int, clients: Int, nodes: Int) {
        let budget = ConnectionBudget(baseline: 20) { limit }
        #expect(budget.maxConnections(isProtected: false) == clients)
        #expect(budget.maxConnections(isProtected: true) == nodes)
    }

    @Test(arguments: [Int32(23), 24])
    func waitsUntilADescriptorIsFree(code: Int32) throws {
        let reports = NIOLockedValueBox(0)
        let rounds = NIOLockedValueBox(0)
        let files = DescriptorRecovery(disk) { _ in reports.withLockedValue { $0 += 1 } }
        files.nodeStarted { [disk] in
            rounds.withLockedValue {
                $0 += 1
                if $0 == 5 { disk.fail(nil) }
            }
        }
        exhaust(code: code)
        _ = try files.open("/file", .create)
        #expect(rounds.withLockedValue { $0 } == 5)
        #expect(reports.withLockedValue { $0 } == 1)
    }

    @Test func eventLoopGetsTheErrorInsteadOfWaiting() async throws {
        let rounds = NIOLockedValueBox(0)
        let files = DescriptorRecovery(disk) { _ in }
        files.nodeStarted { rounds.withLockedValue { $0 += 1 } }
        exhaust()
        let opened = MultiThreadedEventLoopGroup.singleton.next().submit {
            _ = try files.open("/file", .create)
        }
        await #expect(throws: FileError.self) { try await opened.get() }
        #expect(rounds.withLockedValue { $0 } == DescriptorRecovery.maxAttemptsOnEventLoop - 1)
    }

    @Test func waitEndsWhenTheNodeStops() {
        let rounds = NIOLockedValueBox(0)
        let files = DescriptorRecovery(disk) { _ in }
        files.nodeStarted { rounds.withLockedValue { $0 += 1 } }
        files.nodeStopping()
        exhaust()
        #expect(throws: FileError.self) { try files.open("/file", .create) }
        #expect(rounds.withLockedValue { $0 } == DescriptorRecovery.maxAttemptsWhileNotRunning - 1)
    }

    @Test func doesNotRetryDiskErrors() {
        let files = DescriptorRecovery(disk) { _ in }
        files.nodeStarted { Issue.record("a disk error closes no files") }
        exhaust(code: 5)
        #expect(throws: FileError.self) { try files.open("/file", .create) }
    }
}
