import Foundation
import LogStorage

/// Counts the enumerated power failure cases and defines the maximum number per call.
///
/// `POWER_CUTS=256 swift test --filter Crash` tries every legal subset of unsynced changes where
/// there are at most 256, and prints the totals.
struct PowerCutTally {
    private static let preferred = ProcessInfo.processInfo.environment["POWER_CUTS"].flatMap(
        Int.init)
    static let isThorough = preferred != nil
    static let limit = preferred ?? 4

    /// The number of file system calls at which a crash has been simulated so far.
    private(set) var calls = 0
    private var cases = 0
    private var complete = 0

    mutating func add(_ cuts: PowerCuts) {
        calls += 1
        if cuts.isComplete { complete += 1 }
        for _ in cuts { cases += 1 }
    }

    func report(_ script: String) {
        guard Self.isThorough else { return }
        print("\(script): \(calls) calls, every power cut at \(complete), \(cases) in all")
    }
}
