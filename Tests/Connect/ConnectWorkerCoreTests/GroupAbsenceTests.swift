import ClientCore
import KafkaProtocol
import Testing

@testable import ConnectWorkerCore

@Suite struct GroupAbsenceTests {
    private let start = ClientInstant(nanoseconds: 0)

    /// Returns the pause in seconds after each of seven consecutive errors.
    private func pauses(after error: KafkaError) -> [Int] {
        var absence = GroupAbsence()
        return (0..<7).map { _ in
            _ = absence.failed(.broker(error, message: nil), now: start)
            absence.left()
            return (0...60).first { absence.mayJoin(now: start + .seconds($0)) } ?? -1
        }
    }

    @Test func backsOffAfterErrorsExceptDenials() {
        #expect(pauses(after: .inconsistentGroupProtocol) == [1, 2, 4, 8, 16, 30, 30])
        #expect(pauses(after: .groupAuthorizationFailed) == [1, 1, 1, 1, 1, 1, 1])
    }

    @Test func aLaggingWorkerReturnsOnlyAfterCatchingUp() {
        var absence = GroupAbsence()
        let leaves = [0, 9_999, 10_000].map { (ms: Int) in
            absence.lags(behind: 7, limit: .seconds(10), now: start + .milliseconds(ms)) != nil
        }
        #expect(leaves == [false, false, true])
        absence.left()
        let early = absence.mayJoin(now: start + .seconds(600))
        absence.caughtUp()
        let late = absence.mayJoin(now: start + .seconds(600))
        #expect(!early && late)
        #expect(absence.reason?.contains("offset 7") == true)
        absence.joined()
        #expect(absence.reason == nil)
    }

    @Test func aShortLagIsForgotten() {
        var absence = GroupAbsence()
        _ = absence.lags(behind: 7, limit: .seconds(10), now: start)
        absence.ignoreLag()
        let reason = absence.lags(behind: 9, limit: .seconds(10), now: start + .seconds(60))
        #expect(reason == nil && absence.phase == .present)
    }
}
