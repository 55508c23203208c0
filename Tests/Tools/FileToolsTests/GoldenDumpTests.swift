import Foundation
import TestSupport
import Testing
import ToolTestSupport

@testable import FileTools

@Suite struct GoldenDumpTests {
    private func decoder(of path: String) -> String {
        let decoders = [
            "__cluster_metadata": "--cluster-metadata-decoder",
            "__consumer_offsets": "--offsets-decoder",
            "__transaction_state": "--transaction-log-decoder",
            "__share_group_state": "--share-group-state-decoder",
        ]
        return decoders.first { path.hasPrefix($0.key) }?.value ?? "--print-data-log"
    }

    /// Every line that Kafka's own tool printed, in the same order.
    @Test(arguments: ["clean", "crashed"])
    func matchesKafkaOutput(name: String) throws {
        let golden = try GoldenDirectory(name)
        defer { golden.remove() }
        let chunks = try golden.dump().components(separatedBy: "Dumping LOGDIR/")
        #expect(chunks.count > 80)
        for expected in chunks.dropFirst() {
            let path = String(expected.prefix { $0 != "\n" })
            let file = "\(golden.url.path)/\(path)"
            let result = tools.capture("dump-log", decoder(of: path), "--files", file)
            #expect(result.code == 0, "\(path): \(result.errors)")
            let start = "Dumping \(golden.url.path)/"
            // The capture turned carriage returns to line feeds.
            var found = result.out.dropFirst(start.count).unicodeScalars.map {
                $0 == "\r" ? "\n" : $0
            }[...]
            var wanted = Array(expected.unicodeScalars)[...]
            if path.hasPrefix("__transaction_state") {
                // Kafka 4.4 prints the status name, but the capture is from Kafka 4.3, which prints
                // its number.
                found =
                    Array(statusNumbers(String(String.UnicodeScalarView(found))).unicodeScalars)[
                        ...]
            }
            while let a = found.first, let b = wanted.first, a == b {
                found.removeFirst()
                wanted.removeFirst()
            }
            let rest = String(String.UnicodeScalarView(found.prefix(200)))
            let missing = String(String.UnicodeScalarView(wanted.prefix(200)))
            #expect(rest == missing, "\(name)/\(path)")
        }
    }

    private func statusNumbers(_ text: String) -> String {
        let names = [
            "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit",
            "CompleteAbort", "Dead", "PrepareEpochFence",
        ]
        return names.enumerated().reduce(text) { text, state in
            text.replacingOccurrences(
                of: "\"transactionStatus\":\"\(state.element)\"",
                with: "\"transactionStatus\":\(state.offset)")
        }
    }

    @Test(arguments: ["clean", "crashed"])
    func findsNoCorruption(name: String) throws {
        let golden = try GoldenDirectory(name)
        defer { golden.remove() }
        let result = tools.capture("dump-log", "--deep-check", "--files", golden.url.path)
        #expect(result.errors.isEmpty)
        #expect(result.code == 0)
        #expect(result.out.hasPrefix("No damage in "))
    }
}
