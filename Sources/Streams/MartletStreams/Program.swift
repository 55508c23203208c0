import Foundation
import MartletSignals
public import ServiceLifecycle

/// An application is a `Service` (swift-service-lifecycle): graceful shutdown stops it.
///
///     try await ServiceGroup(services: [application, server], logger: logger).run()
extension StreamsApplication: Service {}

extension StreamsApplication {
    /// Like `run`, for a standalone program: Ctrl-C and SIGTERM trigger a clean shutdown.
    public func runAsProgram() async throws {
        let watch = TerminationWatch { self.stop() }
        defer { watch.cancel() }
        try await run()
    }

    /// Creates an application, runs it with `runAsProgram`, and ends the process. After an error,
    /// it prints the description to standard error and exits with status 1, whereas an error that
    /// leaves `main` crashes the process.
    ///
    ///     await StreamsApplication.main { try StreamsApplication(topology, bootstrap: address) }
    public static func main(_ make: @Sendable () async throws -> StreamsApplication) async -> Never
    {
        do {
            try await make().runAsProgram()
            exit(0)
        } catch {
            FileHandle.standardError.write(Data("error: \(error)\n".utf8))
            exit(1)
        }
    }
}
