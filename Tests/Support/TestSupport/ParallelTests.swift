import Foundation

/// Limits the number of test cases that run at once, so that plain `swift test` needs no options.
///
/// By default, Swift Testing starts all cases at once on one thread per core. A test that suspends
/// then resumes only after thousands of CPU-bound ones, when its timeouts have long expired. With
/// at most one case per core, a thread is available for each running case.
public enum ParallelTests {
    /// The variable that Swift Testing reads at startup.
    fileprivate static let variable = "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH"

    /// The limit of this process, which its environment may override. The default is at most eight,
    /// because the nodes of all tests share one limit of open files.
    public static let limit =
        ProcessInfo.processInfo.environment[variable].flatMap { Int($0) }
        ?? min(ProcessInfo.processInfo.activeProcessorCount, 8)
}

/// Runs before the test runner's `main`, because neither a manifest nor a trait can set the limit.
@used @section(".init_array")
private let applyLimit: @convention(c) () -> Void = {
    setenv(ParallelTests.variable, String(ParallelTests.limit), 1)
}
