import ClientCore
import KafkaWire
import MartletClient
import ToolSupport

/// Sends the workload of `producer-perf-test` and reports throughput and latency.
struct PerformanceRun: Sendable {
    private let producer: Producer
    private let load: PerformanceLoad
    /// The duration of each transaction in milliseconds; `nil` without transactions.
    private let transactionDuration: Int64?
    private let interval: Int64
    private let printer: SendableConsole
    private let failures = ProducerFailures()

    init(
        _ producer: Producer, _ load: PerformanceLoad, commitsAfter: Int64?, interval: Int64,
        _ printer: SendableConsole
    ) {
        self.producer = producer
        self.load = load
        transactionDuration = commitsAfter
        self.interval = interval
        self.printer = printer
    }

    func send() async throws {
        defer { printer.report(failures) }
        if transactionDuration != nil { try await producer.initTransactions() }
        let report = LatencyReport(count: load.count, interval: interval)
        var steady: LatencyReport?
        var payloads = load.payloads
        var keys = load.keys
        var began: Int64?
        let begin = Clocks.wall
        for index in 0..<load.count {
            if index == load.warmup, index > 0 {
                steady = LatencyReport(
                    count: load.count - index, interval: interval, isSteadyState: true)
                report.stopProgress()
            }
            let sent = Clocks.wall
            let record = ProducerRecord(
                topic: load.topic, key: keys.next(index), value: payloads.next(index),
                timestamp: sent)
            if transactionDuration != nil, began == nil {
                _ = try await producer.beginTransaction()
                began = sent
            }
            try await hand(over: record, sent, report, steady)
            if let transactionDuration, let since = began, sent - since >= transactionDuration {
                try await producer.commitTransaction()
                began = nil
            }
            if load.throughput > 0 { try await pace(index + 1, since: begin) }
            if index % 10_000 == 0 {
                printer.print(report.takeLines() + (steady?.takeLines() ?? []))
                printer.report(failures)
            }
        }
        if began != nil { try await producer.commitTransaction() }
        try await producer.flush()
        let end = Clocks.wall
        for report in [report, steady].compactMap({ $0 }) {
            printer.print(report.takeLines() + [report.total(now: end)])
        }
    }

    /// Enqueues the record. When the send completes, records its latency or its error.
    nonisolated(nonsending)
        private func hand(
            over record: ProducerRecord, _ sent: Int64, _ report: LatencyReport,
            _ steady: LatencyReport?
        ) async throws
    {
        // Capture only the size. Capturing the record would keep it alive until the send completes.
        let size = record.value?.count ?? 0
        let failures = failures
        let done: @Sendable (Result<RecordMetadata, ClientError>) -> Void = { result in
            if case .failure(let error) = result { return failures.note(error) }
            let now = Clocks.wall
            report.record(latency: now - sent, size: size, now: now)
            steady?.record(latency: now - sent, size: size, now: now)
        }
        // Fast path: the buffer usually has room, so no suspension is needed.
        if try producer.tryEnqueue(record, whenDone: done) { return }
        try await producer.enqueue(record, whenDone: done)
    }

    /// Sleeps if sending is ahead of the target throughput.
    private func pace(_ sent: Int, since begin: Int64) async throws {
        let due = begin + Int64(Double(sent) * 1000 / load.throughput)
        let early = due - Clocks.wall
        if early > 0 { try await Task.sleep(for: .milliseconds(early)) }
    }
}

/// Wraps the console for use by a tool's asynchronous code.
struct SendableConsole: @unchecked Sendable {
    // `@unchecked Sendable` is sound because the tool's thread is blocked while the asynchronous
    // code prints.
    private let console: Console
    init(_ console: Console) { self.console = console }

    func print(_ lines: [String]) {
        for line in lines { console.print(line) }
        if !lines.isEmpty { console.flush() }
    }

    /// Prints the failures since the last report to standard error.
    func report(_ failures: ProducerFailures) { failures.report(to: console) }
}
