import Foundation
public import Testing

/// The time after which a test gives up on a condition. It only keeps a failing test from hanging.
private let timeout = Duration.seconds(120)

/// Polls until `condition` holds, and fails the test if it never does.
public func eventually(
    _ description: String = "the condition", sourceLocation: SourceLocation = #_sourceLocation,
    _ condition: () async throws -> Bool
) async throws {
    let deadline = ContinuousClock.now + timeout
    while try await !condition() {
        try requireTimeLeft(until: deadline, description, sourceLocation)
        try await Task.sleep(for: .milliseconds(10))
    }
}

/// Polls until `condition` holds, blocking the thread, and fails the test if it never does.
public func blockUntil(
    _ description: String, sourceLocation: SourceLocation = #_sourceLocation,
    _ condition: () throws -> Bool
) throws {
    let deadline = ContinuousClock.now + timeout
    while try !condition() {
        try requireTimeLeft(until: deadline, description, sourceLocation)
        usleep(1000)
    }
}

private func requireTimeLeft(
    until deadline: ContinuousClock.Instant, _ description: String, _ location: SourceLocation
) throws {
    try #require(
        ContinuousClock.now < deadline, "timed out waiting for \(description)",
        sourceLocation: location)
}
