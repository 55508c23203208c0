import ClientCore
import Hummingbird
import MartletClient
import NIOCore
import RESTCore

/// The endpoints that produce records.
extension RESTService {
    /// The maximum number of records in flight for one request.
    private static let openRecords = 10_000

    private var recordLimits: BodyLimits {
        BodyLimits(maxBytes: settings.bodyLimit, maxValues: nil)
    }

    func records(_ operation: RecordOperation, _ call: Call) async throws -> RESTResponse {
        switch operation {
        case .produce: try await produce(call)
        case .stream: try await stream(call)
        case .batch: try await batch(call)
        case .follow: try await follow(call)
        }
    }

    /// Sends a record and reports the result to `done`, which may be called immediately.
    private static func send(
        _ record: ProducerRecord, _ producer: Producer,
        _ done: @escaping @Sendable (Result<RecordMetadata, ClientError>) -> Void
    ) async {
        do throws(ClientError) { try await producer.enqueue(record, whenDone: done) } catch {
            done(.failure(error))
        }
    }

    /// Waits for the topic's metadata, which may auto-create the topic.
    ///
    /// - Throws: 404 if the topic does not exist and is not auto-created.
    private func partitionCount(
        _ topic: String, _ producer: Producer, _ call: Call
    ) async throws -> Int {
        do throws(ClientError) { return try await producer.partitionCount(of: topic) } catch {
            guard case .timedOut = error else {
                if error.indicatesMissingTopic { throw RESTError.topicNotFound(topic) }
                throw error
            }
            // After a metadata timeout, describe the topic, which throws a 404 if it does not
            // exist.
            _ = try await known(topic, try call.admin())
            throw error
        }
    }

    // MARK: v2

    private func produce(_ call: Call) async throws -> RESTResponse {
        let format = try EmbeddedFormat.produced(call.http.headers[.contentType])
        let topic = call.request.name("topic")
        let partition = call.request.has("partition") ? call.request.id("partition") : nil
        let body = try ProduceBody(
            try await call.body(recordLimits), format, to: topic,
            partition: partition)
        let producer = try call.clients.producer()
        let count = try await partitionCount(topic, producer, call)
        if let partition, partition >= count {
            throw RESTError.partitionNotFound(partition, of: topic)
        }
        let (records, keySchema, valueSchema) =
            format.needsRegistry
            ? try await schemas(call.clients).encode(body, format, topic, call.memory)
            : (body.records, nil, nil)
        let results = OrderedResponseQueue<Result<RecordMetadata, ClientError>>(limit: .max)
        for record in records {
            let number = await results.reserve()
            await Self.send(record, producer) { results.complete(number, $0) }
        }
        results.close()
        let positions = await results.next(records.count)
        let reply = ProduceReply.offsets(positions, keySchema: keySchema, valueSchema: valueSchema)
        return RESTResponse(status: Self.status(of: positions), body: .bytes(reply))
    }

    /// Returns the HTTP status of a v2 produce response: 401 or 403 if any record failed
    /// authentication or authorization, otherwise 200.
    private static func status(of results: [Result<RecordMetadata, ClientError>]) -> Int {
        for case .failure(let error) in results {
            let status = RESTError(error).status
            if status == 401 || status == 403 { return status }
        }
        return 200
    }

    // MARK: v3

    /// The response to one record. It is encoded at once, so that it does not retain the record.
    private struct Reply: Sendable {
        var bytes: [UInt8] = []
        let isSuccess: Bool
        /// The memory of a streamed record, released once the response has been written.
        var memory: MemoryBudget.Reservation?

        init(_ document: RecordDocument, _ position: RecordMetadata, cluster: String, id: String?) {
            isSuccess = true
            ProduceReply.append(document, at: position, cluster: cluster, id: id, to: &bytes)
        }

        init(_ error: RESTError, id: String? = nil) {
            isSuccess = false
            ProduceReply.append(error, id: id, to: &bytes)
        }
    }

    /// Encodes and sends a record, and passes its response to `done`.
    ///
    /// - Parameter id: the ID of a batch entry.
    private func send(
        _ document: RecordDocument, id: String?, _ call: Call, _ producer: Producer,
        _ done: @escaping @Sendable (Reply) -> Void
    ) async {
        var document = document
        if document.keySchema != nil || document.valueSchema != nil {
            do { document = try await schemas(call.clients).encode(document) } catch {
                return done(Reply(Self.restError(error), id: id))
            }
        }
        let sent = document
        let cluster = call.request.name("cluster_id")
        await Self.send(sent.record, producer) { result in
            switch result {
            case .success(let position): done(Reply(sent, position, cluster: cluster, id: id))
            case .failure(let error): done(Reply(RESTError(error), id: id))
            }
        }
    }

    private func batch(_ call: Call) async throws -> RESTResponse {
        _ = try await resources(call)
        let topic = call.request.name("topic_name")
        let entries = try RecordDocument.batch(
            try await call.body(recordLimits), to: topic)
        let producer = try call.clients.producer()
        _ = try await partitionCount(topic, producer, call)
        let queue = OrderedResponseQueue<Reply>(limit: .max)
        for entry in entries {
            let number = await queue.reserve()
            switch entry.document {
            case .success(let document):
                await send(document, id: entry.id, call, producer) { queue.complete(number, $0) }
            case .failure(let error): queue.complete(number, Reply(error, id: entry.id))
            }
        }
        queue.close()
        let replies = await queue.next(entries.count)
        let comma = [UInt8(ascii: ",")]
        var bytes = Array("{\"successes\":[".utf8)
        bytes += replies.filter(\.isSuccess).map(\.bytes).joined(separator: comma)
        bytes += "],\"failures\":[".utf8
        bytes += replies.filter { !$0.isSuccess }.map(\.bytes).joined(separator: comma)
        bytes += "]}".utf8
        return RESTResponse(status: 207, body: .bytes(bytes))
    }

    /// Reads records as the body arrives, and responds to each once it is written.
    private func stream(_ call: Call) async throws -> RESTResponse {
        guard (call.http.headers[.contentType] ?? "application/json").hasPrefix("application/json")
        else {
            throw RESTError(415, "HTTP 415 Unsupported Media Type: send application/json")
        }
        guard call.http.headers[.contentLength] != "0" else {
            throw RESTError(
                422, "Payload error. Request body is empty. Data is required: {\"value\":{…}}")
        }
        _ = try await resources(call)
        let topic = call.request.name("topic_name")
        _ = try await partitionCount(topic, try call.clients.producer(), call)
        let body = ResponseBody { writer in
            var output = writer
            let queue = OrderedResponseQueue<Reply>(limit: Self.openRecords)
            async let reading: Void = self.readRecords(of: call, into: queue)
            do {
                while case let replies = await queue.next(), !replies.isEmpty {
                    try await output.write(Self.lines(replies))
                    // Keep the responses' memory reserved until the client has accepted the write.
                    withExtendedLifetime(replies) {}
                }
            } catch {
                queue.close()
                throw error
            }
            await reading
            try await output.finish(nil)
        }
        return RESTResponse(body: .stream(body))
    }

    private static func lines(_ replies: [Reply]) -> ByteBuffer {
        var buffer = ByteBuffer()
        buffer.reserveCapacity(replies.reduce(0) { $0 + $1.bytes.count + 2 })
        for reply in replies {
            buffer.writeBytes(reply.bytes)
            buffer.writeStaticString("\r\n")
        }
        return buffer
    }

    /// Sends the records of a streamed body until it ends or the credentials are rejected, then
    /// closes `queue`. An error that ends the stream is its last response.
    private func readRecords(of call: Call, into queue: OrderedResponseQueue<Reply>) async {
        do {
            // Hold the user's Kafka clients, so that they do not expire before the stream ends.
            try await users.acting(for: call.clients.login) { clients in
                let producer = try clients.producer()
                try await clients.authentication.whileValid {
                    try await self.read(call, producer, queue)
                }
            }
        } catch { queue.complete(await queue.reserve(), Reply(Self.restError(error))) }
        queue.close()
    }

    private func read(_ call: Call, _ producer: Producer, _ queue: OrderedResponseQueue<Reply>)
        async throws
    {
        let topic = call.request.name("topic_name")
        var splitter = DocumentSplitter(limit: settings.bodyLimit)
        // Make even small records wait for the memory budget, because one stream can have thousands
        // of them in flight.
        var next = budget.reservation(exemptBytes: 0)
        let chunks = BodyChunks(call.http.body)
        while let chunk = try await chunks.next(holding: next) {
            for bytes in try splitter.take(chunk.readableBytesView) {
                let memory = next
                next = budget.reservation(exemptBytes: 0)
                try await memory.grow(
                    to: bytes.count * MemoryCost.perProcessedByte + MemoryCost.perRecord)
                try Task.checkCancellation()
                let number = await queue.reserve()
                let done: @Sendable (Reply) -> Void = { reply in
                    var reply = reply
                    memory.resize(to: reply.bytes.count * MemoryCost.perBufferedByte)
                    reply.memory = memory
                    queue.complete(number, reply)
                }
                do throws(RESTError) {
                    await send(try RecordDocument(bytes, to: topic), id: nil, call, producer, done)
                } catch { done(Reply(error)) }
            }
            try await next.grow(to: splitter.bufferedBytes * MemoryCost.perBufferedByte)
        }
        try splitter.end()
    }
}
