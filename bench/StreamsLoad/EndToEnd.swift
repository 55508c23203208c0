import DiskStates
import Foundation
import MartletStreams

/// Runs an application against a broker until all records are processed and committed. Its jobs
/// match those of `bench/StreamsJobs.java`.
struct EndToEnd {
    enum Job: String {
        case filter, count, windows, join
        /// An async step with 10 ms of latency and a concurrency of 1,000, with exactly-once.
        case calls
    }

    let job: Job
    let bootstrap: String
    let records: Int
    var input = "in"
    var output = "out"
    /// The directory for state on disk; `nil` keeps it in memory.
    var directory: String?

    private func topology() throws -> Topology {
        try Topology("\(job)-\(UUID())") { flow in
            let stream = flow.stream(Topic(input, key: .utf8, value: .utf8))
            let texts = Topic(output, key: .utf8, value: .utf8)
            switch job {
            case .filter: stream.filter { $0.value.utf8.first == UInt8(ascii: "a") }.to(texts)
            case .count: stream.count("n").to(Topic(output, key: .utf8, value: .int64))
            case .windows:
                stream.windows(.tumbling(.seconds(60), grace: .seconds(30))).count("n")
                    .to(Topic(output, key: .windowed(.utf8, size: .seconds(60)), value: .int64))
            case .join:
                let table = flow.table(Topic("table", key: .utf8, value: .utf8), store: "t")
                stream.join(table) { _, row in row }.to(texts)
            case .calls:
                stream.mapValues(concurrency: 1000) { value in
                    try await Task.sleep(for: .milliseconds(10))
                    return value
                }.to(texts)
            }
        }
    }

    /// Prints the elapsed time and the CPU time in seconds, from the first record until the
    /// application has committed and stopped.
    func run() async throws {
        let application = try StreamsApplication(try topology(), bootstrap: bootstrap) {
            $0.states = directory.map { DiskStates($0) }
            if job == .calls { $0.guarantee = .exactlyOnce }
        }
        let watching = Task {
            defer { application.stop() }
            // Tasks count records only after a round, so the measurement starts at the last check
            // that found none. Otherwise it would omit the first rounds.
            var start = (time: ContinuousClock.now, cpu: clock())
            while true {
                let sample = (time: ContinuousClock.now, cpu: clock())
                guard processed(by: application) == 0 else { break }
                start = sample
                try await Task.sleep(for: .milliseconds(1))
            }
            while processed(by: application) < records {
                try await Task.sleep(for: .milliseconds(20))
            }
            return start
        }
        try await application.run()
        let start = try await watching.value
        let cpu = Double(clock() - start.cpu) / Double(CLOCKS_PER_SEC)
        print((.now - start.time) / .seconds(1), cpu)
    }

    private func processed(by application: StreamsApplication) -> Int {
        application.status.reduce(0) { $0 + $1.processed }
    }
}
