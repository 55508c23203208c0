import Foundation
import MartletSignals
import Testing

/// Each test runs in its own process, because signal handling is process-wide.
@Suite struct TerminationWatchTests {
    @Test func receivesSignalSentImmediately() async {
        await #expect(processExitsWith: .success) {
            for round in 0..<1000 {
                let (watch, heard) = watching()
                kill(getpid(), round.isMultiple(of: 2) ? SIGTERM : SIGINT)
                try #require(comes(heard), "round \(round)")
                watch.cancel()
            }
        }
    }

    @Test func eachWatchReceivesSignalsUntilCancelled() async {
        await #expect(processExitsWith: .success) {
            let first = watching()
            let second = watching()
            kill(getpid(), SIGTERM)
            try #require(comes(first.heard) && comes(second.heard))
            first.watch.cancel()
            kill(getpid(), SIGTERM)
            try #require(comes(second.heard))
            second.watch.cancel()
        }
    }

    @Test func signalTerminatesProcessAfterLastWatch() async {
        await #expect(processExitsWith: .signal(SIGTERM)) {
            watching().watch.cancel()
            kill(getpid(), SIGTERM)
        }
    }
}

private func watching() -> (watch: TerminationWatch, heard: DispatchSemaphore) {
    let heard = DispatchSemaphore(value: 0)
    return (TerminationWatch { heard.signal() }, heard)
}

private func comes(_ heard: DispatchSemaphore) -> Bool {
    heard.wait(timeout: .now() + 30) == .success
}
