public import Testing

/// Gives each test a broker of its own, `Martlet.current`.
///
///     @Test(.martlet) func birdsAreCounted() async throws {
///         let martlet = try #require(Martlet.current)
///         …
///     }
///
/// On a suite, the trait applies to each test. A broker is started before each test, or each case
/// of a parameterized test, and stopped afterwards.
public struct MartletTrait: TestTrait, SuiteTrait, TestScoping {
    let configure: @Sendable (inout Martlet.Options) -> Void

    public var isRecursive: Bool { true }

    public func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        // The scope is also provided for the suite itself, which has no test case and needs no
        // broker.
        guard testCase != nil else { return try await function() }
        let martlet = try await Martlet.run(configure)
        do {
            try await Martlet.$current.withValue(martlet) { try await function() }
        } catch {
            try await martlet.stop()
            throw error
        }
        try await martlet.stop()
    }
}

extension Trait where Self == MartletTrait {
    /// Starts a broker for the test.
    public static var martlet: Self { .martlet { _ in } }

    /// Starts a broker for the test, with custom options.
    public static func martlet(
        _ configure: @escaping @Sendable (inout Martlet.Options) -> Void
    ) -> Self {
        MartletTrait(configure: configure)
    }
}
