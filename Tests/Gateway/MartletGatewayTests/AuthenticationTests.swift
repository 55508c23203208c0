import RESTCore
import Synchronization
import Testing

@testable import MartletGateway

@Suite(.timeLimit(.minutes(2))) struct AuthenticationTests {
    /// Responds to each check with the next status; the last one repeats.
    private final class Broker: Sendable {
        let checks = Atomic(0)
        let statuses: [Int]

        init(_ statuses: Int...) { self.statuses = statuses }

        func authentication(validity: Duration) -> Authentication {
            Authentication(validity: validity) { [self] () async throws(RESTError) in
                let index = checks.add(1, ordering: .relaxed).oldValue
                let status = statuses[min(index, statuses.count - 1)]
                if status != 200 { throw RESTError(status, "check \(index)") }
            }
        }

        var count: Int { checks.load(ordering: .relaxed) }
    }

    private func status(_ authentication: Authentication) async -> Int {
        do { try await authentication.verify() } catch { return error.status }
        return 200
    }

    @Test func concurrentRequestsShareOneCheck() async {
        let broker = Broker(200)
        let authentication = broker.authentication(validity: .seconds(600))
        await withTaskGroup(of: Int.self) { group in
            for _ in 0..<20 { group.addTask { await status(authentication) } }
            for await status in group { #expect(status == 200) }
        }
        #expect(broker.count == 1)
    }

    @Test func expiredCheckIsRepeatedAndOnlyRejectionIsFinal() async {
        let authentication = Broker(200, 500, 200, 401, 200).authentication(validity: .zero)
        var statuses: [Int] = []
        for _ in 0..<5 { statuses.append(await status(authentication)) }
        #expect(statuses == [200, 500, 200, 401, 401])
    }

    @Test func longOperationSurvivesOutageAndEndsOnRejection() async {
        let authentication = Broker(200, 500, 200, 401).authentication(validity: .milliseconds(1))
        let error = await #expect(throws: RESTError.self) {
            try await authentication.whileValid { try await Task.sleep(for: .seconds(600)) }
        }
        #expect(error == RESTError(401, "check 3"))
    }

    @Test func completedOperationReturnsItsValue() async throws {
        let authentication = Broker(200).authentication(validity: .seconds(600))
        #expect(try await authentication.whileValid { 7 } == 7)
    }
}
