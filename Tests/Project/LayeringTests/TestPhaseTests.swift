import TestSupport
import Testing

/// Checks the Makefile's `CPU_BOUND`. The other tests run eight at a time, which is safe only
/// while no CPU-bound tests occupy the threads.
@Suite struct TestPhaseTests {
    /// The modules other than cores that have no socket or timer.
    private static let passive: Set<String> = [
        "DiskStates", "Foundation", "PosixFiles",
        "Synchronization", "TableTestSupport", "TestSupport", "Testing", "protocolgen",
    ]
    /// The identifiers with which a test suspends, reads a clock or opens a socket.
    private static let waits: Set<Substring> = [
        "await", "Task", "timeLimit", "ContinuousClock", "SuspendingClock", "DispatchQueue",
        "DispatchSemaphore", "DispatchTime", "Thread", "RunLoop", "sleep", "usleep", "nanosleep",
        "clock_gettime", "timeIntervalSinceNow", "socket", "socketpair",
    ]

    @Test func exactlyTheTargetsThatNeverWaitAreCPUBound() throws {
        let list = try #require(
            try Repository.text("scripts/make/tests.mk").firstMatch(
                of: /\nCPU_BOUND :=((?:\\\n|.)*)/))
        let listed = Set(list.1.matches(of: /\w+/).map { "\($0.output)Tests" })
        let cores = try DeclaredTarget.all().filter(\.isCore).map(\.name)
        let allowed = Self.passive.union(cores)
        let targets = Dictionary(grouping: SourceTree.tests, by: \.target)
        #expect(listed.subtracting(targets.keys) == [])
        // This target names the identifiers in regular expressions.
        for (name, files) in targets where name.hasSuffix("Tests") && name != "LayeringTests" {
            let reason = files.lazy.compactMap { Self.wait(in: $0, allowed) }.first
            if let reason, listed.contains(name) {
                Issue.record("\(reason): move that test, or remove its target from CPU_BOUND")
            } else if reason == nil, !listed.contains(name) {
                Issue.record("\(name) never waits: add it to CPU_BOUND in scripts/make/tests.mk")
            }
        }
    }

    /// Returns the reason why the file's tests may depend on real time, if there is one.
    private static func wait(in file: SourceFile, _ allowed: Set<String>) -> String? {
        if let module = file.imports.subtracting(allowed).min() {
            return "\(file.path) imports \(module)"
        }
        let words = file.code.utf8.split { $0 != 0x5F && !(0x61...0x7A).contains($0 | 0x20) }
        return words.lazy.map { Substring($0) }.first { waits.contains($0) }
            .map { "\(file.path) uses \($0)" }
    }
}
