/// A parser and the properties that must hold for any input.
///
/// A target returns normally for both valid and invalid input. It traps when a property is
/// violated, and the parser traps on its own bugs. Either stops the fuzzer and any test that
/// replays the corpus. Targets that need more than raw bytes read selectors from the start of the
/// input (`FuzzInput`).
public struct FuzzTarget: Sendable {
    /// The name used on the command line and for the corpus directory.
    public let name: String
    /// Runs the target on one input.
    public let run: @Sendable (RawSpan) -> Void

    init(_ name: String, _ run: @escaping @Sendable (RawSpan) -> Void) {
        self.name = name
        self.run = run
    }

    #if SCHEMA_TARGETS_ONLY
        /// The targets that `scripts/fuzz --schemas` builds without the rest of the library.
        public static let all = schemaTargets
    #else
        /// All targets, in the order of the layers that they test.
        public static let all: [FuzzTarget] = [
            messageTargets, recordTargets, codecTargets, fileTargets, logTargets, catalogTargets,
            cacheTargets, followerTargets, manifestTargets, objectStoreTargets, mysqlTargets,
            postgresTargets, parquetTargets, avroTargets, messagingTargets, javaTargets,
            clusterBackupTargets, clusterFileTargets, tierTextTargets, linkTextTargets,
            quorumTargets, quorumMemberTargets, peerTargets, coordinatorTargets, tableStatusTargets,
            textTargets, securityTargets, clientTargets, metricsTargets, connectTargets,
            certificateTargets, restTargets, schemaTargets, amqpTargets, streamsTargets,
            icebergTargets, tableOffsetsTargets, rowTargets, balancerTargets,
        ].flatMap { $0 }
    #endif

    /// Returns the target with this name, if any.
    public static func named(_ name: String) -> FuzzTarget? { all.first { $0.name == name } }
}

/// Stops the run unless the property holds.
func require(_ holds: Bool, _ property: @autoclosure () -> String) {
    if !holds { fatalError("property violated: \(property())") }
}

extension RawSpan {
    /// Returns a copy of the bytes.
    func toArray() -> [UInt8] {
        // Safe because the buffer belongs to this span and is only copied.
        unsafe withUnsafeBytes { unsafe [UInt8]($0) }
    }
}

extension [UInt8] {
    /// Calls `body` with the bytes as the raw span that parsers take.
    func withSpan(_ body: (RawSpan) -> Void) {
        // Safe because `UInt8` has no padding.
        body(unsafe span.bytes)
    }
}
