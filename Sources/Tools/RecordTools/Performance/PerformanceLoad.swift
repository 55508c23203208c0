import ClientCore
import KafkaWire
import MartletClient
import ToolSupport

/// The workload of `producer-perf-test`.
struct PerformanceLoad: Sendable {
    let topic: String
    let count: Int
    /// The number of initial records excluded from the steady-state results.
    let warmup: Int
    /// The maximum records per second; unlimited unless positive.
    let throughput: Double
    let payloads: Payloads
    let keys: Keys

    init(_ options: ParsedOptions) throws {
        topic = try options.required("--topic")
        _ = try options.required("--num-records")
        let rate = try options.required("--throughput")
        count = try options.integer("--num-records", 1...Int(Int32.max) * 1000) ?? 1
        guard let throughput = Double(rate), throughput.isFinite else {
            throw Failure.usage("--throughput must be a number, not '\(rate)'.")
        }
        self.throughput = throughput
        warmup = try options.integer("--warmup-records", 0...Int.max) ?? 0
        guard warmup < count else {
            throw Failure.usage("--warmup-records must be less than --num-records.")
        }
        let seed: Int64 = try options.integer("--random-seed", Int64.min...Int64.max) ?? 0
        payloads = try Payloads(options, seed: UInt64(bitPattern: seed))
        keys = try Keys(options, seed: ~UInt64(bitPattern: seed))
    }
}

/// Generates record keys.
struct Keys: Sendable {
    private enum Kind {
        case none
        case range(Int)
        case random(Int)
    }
    private let kind: Kind
    private var generator: SplitMix64

    init(_ options: ParsedOptions, seed: UInt64) throws {
        generator = SplitMix64(seed: seed)
        let range: Int? = try options.integer("--record-key-range", 1...Int(Int32.max))
        switch (options.value("--key-distribution")?.lowercased() ?? "none", range) {
        case ("none", nil): kind = .none
        case ("range", let range?): kind = .range(range)
        case ("random", let range?): kind = .random(range)
        case ("range", nil), ("random", nil):
            throw Failure.usage("--key-distribution range and random require --record-key-range.")
        case ("none", _):
            throw Failure.usage("--record-key-range requires --key-distribution range or random.")
        case (let name, _):
            throw Failure.usage("--key-distribution must be none, range or random, not '\(name)'.")
        }
    }

    mutating func next(_ index: Int) -> [UInt8]? {
        switch kind {
        case .none: nil
        case .range(let range): Array(String(index % range).utf8)
        case .random(let range):
            Array(String(Int.random(in: 0..<range, using: &generator)).utf8)
        }
    }
}

/// Generates record values for `producer-perf-test`.
struct Payloads: Sendable {
    private enum Kind {
        case random(Int)
        case lines([[UInt8]])
        case numbers
    }
    private let kind: Kind
    private var generator: SplitMix64
    private var letters: [UInt8] = []

    init(_ options: ParsedOptions, seed: UInt64) throws {
        let chosen = try options.exactlyOne(
            of: ["--record-size", "--payload-file", "--payload-monotonic"], "The command")
        generator = SplitMix64(seed: seed)
        switch chosen {
        case "--record-size":
            let size: Int = try options.integer("--record-size", 1...Int(Int32.max)) ?? 1
            kind = .random(size)
            letters = (0..<size).map { _ in UInt8.random(in: 65...90, using: &generator) }
        case "--payload-file":
            kind = .lines(try Self.payloads(options))
        default: kind = .numbers
        }
    }

    /// Splits the payload file at the delimiter, without trimming: with CR LF, the CR stays in the
    /// payload. A delimiter at either end of the file does not produce an empty payload.
    private static func payloads(_ options: ParsedOptions) throws -> [[UInt8]] {
        let text = try TextFile.read(try options.required("--payload-file"))
        let given = options.value("--payload-delimiter") ?? "\\n"
        let delimiter = try SeparatorPattern(given == "\\n" ? "\n" : given, "--payload-delimiter")
        var payloads = delimiter.parts(of: Array(text.utf8))
        if payloads.first?.isEmpty == true { payloads.removeFirst() }
        if payloads.last?.isEmpty == true { payloads.removeLast() }
        guard !payloads.isEmpty else {
            throw Failure("The file of --payload-file contains no payloads.")
        }
        return payloads
    }

    /// Returns the payload of record `index`. A random payload differs from the previous one in at
    /// most one letter, so it is very cheap to generate.
    mutating func next(_ index: Int) -> [UInt8] {
        switch kind {
        case .random(let size):
            let word: UInt64 = generator.next()
            letters[Int(word % UInt64(size))] = 65 + UInt8((word >> 32) % 26)
            return letters
        case .lines(let lines): return lines[Int.random(in: 0..<lines.count, using: &generator)]
        case .numbers: return Array(String(index).utf8)
        }
    }
}
