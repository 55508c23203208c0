import Foundation
import MartletStreams

/// Runs an application against a broker until all records are processed and committed.
struct EndToEnd {
    enum Job: String {
        case filter, count
    }

    let job: Job
    let bootstrap: String
    let records: Int

    /// Prints the elapsed time and the CPU time, in seconds.
    func run() async throws {
        let topology = try Topology("\(job)-\(UUID())") { flow in
            let input = flow.stream(Topic("in", key: .utf8, value: .utf8))
            switch job {
            case .filter:
                input.filter { $0.timestamp.isMultiple(of: 2) }
                    .to(Topic("out", key: .utf8, value: .utf8))
            case .count: input.count("n").to(Topic("out", key: .utf8, value: .int64))
            }
        }
        let application = try StreamsApplication(topology, bootstrap: bootstrap)
        let watching = Task {
            defer { application.stop() }
            try await wait(for: 1, application)
            let begun = ContinuousClock.now
            try await wait(for: records, application)
            return begun
        }
        try await application.run()
        let took = try await ContinuousClock.now - watching.value
        print(took / .seconds(1), Double(clock()) / Double(CLOCKS_PER_SEC))
    }

    private func wait(for count: Int, _ application: StreamsApplication) async throws {
        while application.status.reduce(0, { $0 + $1.processed }) < count {
            try await Task.sleep(for: .milliseconds(10))
        }
    }
}
