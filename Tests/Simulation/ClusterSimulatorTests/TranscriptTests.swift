import ClusterSimulator
import Foundation
import KafkaWire
import Testing

/// Replays previously failing worlds that `simulate --minimise` recorded, and tests the
/// minimization itself.
@Suite struct TranscriptTests {
    private static let transcripts: [URL] = {
        let directory = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Transcripts")
        let files = try? FileManager.default.contentsOfDirectory(
            at: directory, includingPropertiesForKeys: nil)
        return (files ?? []).filter { $0.pathExtension == "txt" }.sorted { $0.path < $1.path }
    }()

    @Test(arguments: transcripts) func formerFailuresPass(file: URL) throws {
        let text = try String(contentsOf: file, encoding: .utf8)
        let command = try #require(text.split(separator: "\n").first { !$0.hasPrefix("#") })
        let words = try #require(command.split(separator: " ", maxSplits: 1).last)
        let options = try #require(SimulationOptions(arguments: String(words)))
        #expect(Simulation.run(options).violations == [])
    }

    @Test func parsesArgumentsIntoOptions() throws {
        var options = SimulationOptions(seed: 7, shape: .short)
        options.exclude(.crash)
        options.exclude(.crash)
        options.exclude(.churn)
        options.faults = [9, 3]
        #expect(options.arguments == "--seed 7 --short --without crash,churn --faults 3,9")
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(again.arguments == options.arguments)
        #expect(again.summary == options.summary)
        #expect(SimulationOptions(arguments: "--seed 1 --without nothing") == nil)
        #expect(SimulationOptions(arguments: "--short") == nil)
    }

    #if DEBUG
        @Test func minimizedSimulationStillFindsPlantedBug() throws {
            func world(_ seed: UInt64) -> SimulationOptions {
                var options = SimulationOptions(seed: seed, shape: .alone)
                options.seconds = 15
                return options
            }
            func run(_ options: SimulationOptions) -> Simulation.Outcome {
                Simulation.run(options, planted: .unsyncedAck)
            }
            let first = try #require(
                (1...20).lazy.map { run(world($0)) }.first { !$0.violations.isEmpty })
            let minimum = try #require(Minimiser.minimise(first.options, runs: 10, run: run))
            #expect(!minimum.violations.isEmpty)
            #expect(minimum.options.arguments.contains("--without"))
            var options = try #require(SimulationOptions(arguments: minimum.options.arguments))
            options.seconds = 15
            let replay = run(options)
            #expect(replay.traceHash == minimum.traceHash)
            #expect(replay.violations == minimum.violations)
        }
    #endif
}
