import ClientCore
import Hummingbird
import MartletClient
import NIOCore
import RESTCore

/// Writes records.
extension RESTService {
    /// The most records of one request that are on their way at a time.
    private static let openRecords = 10_000

    func records(_ operation: RecordOperation, _ call: Call) async throws -> Answer {
        switch operation {
        case .produce: try await produce(call)
        case .stream: try await stream(call)
        case .batch: try await batch(call)
        case .follow: try await follow(call)
        }
    }

    /// Sends a record; its end is told by `done`, which may be called at once.
    private static func send(
        _ record: ProducerRecord, _ producer: Producer,
        _ done: @escaping @Sendable (Result<RecordMetadata, ClientError>) -> Void
    ) async {
        do throws(ClientError) { try await producer.enqueue(record, whenDone: done) } catch {
            done(.failure(error))
        }
    }

    /// Waits until the topic is known, which may create it.
    ///
    /// - Throws: 404 for one that is not there and is not made by its first use.
    private func partitionCount(
        _ topic: String, _ producer: Producer, _ call: Call
    ) async throws -> Int {
        do throws(ClientError) { return try await producer.partitionCount(of: topic) } catch {
            guard case .timedOut = error else {
                if error.meansNoTopic { throw RESTError.noTopic(topic) }
                throw error
            }
            // Says it better where the topic is the reason.
            _ = try await known(topic, try call.admin())
            throw error
        }
    }

    // MARK: v2

    private func produce(_ call: Call) async throws -> Answer {
        let format = try EmbeddedFormat.produced(call.http.headers[.contentType])
        let topic = call.request.name("topic")
        let partition = call.request.has("partition") ? call.request.id("partition") : nil
        let body = try ProduceBody(
            try await call.http.bytes(upTo: settings.bodyLimit), format, to: topic,
            partition: partition)
        let producer = try call.clients.producer()
        let count = try await partitionCount(topic, producer, call)
        if let partition, partition >= count { throw RESTError.noPartition(partition, of: topic) }
        let (records, keySchema, valueSchema) =
            format.needsRegistry
            ? try await schemas(call.clients).encode(body, format, topic)
            : (body.records, nil, nil)
        let results = AnswerQueue<Result<RecordMetadata, ClientError>>(limit: .max)
        for record in records {
            let number = await results.ask()
            await Self.send(record, producer) { results.answer(number, $0) }
        }
        results.close()
        let places = await results.next(records.count)
        let reply = ProduceReply.offsets(places, keySchema: keySchema, valueSchema: valueSchema)
        return Answer(status: Self.status(of: places), body: .bytes(reply))
    }

    /// 200, unless Kafka does not let the user write.
    private static func status(of results: [Result<RecordMetadata, ClientError>]) -> Int {
        for case .failure(let error) in results {
            let status = RESTError(error).status
            if status == 401 || status == 403 { return status }
        }
        return 200
    }

    // MARK: v3

    private typealias Reply = Result<(RecordDocument, RecordMetadata), RESTError>

    private func send(
        _ document: RecordDocument, _ user: UserClients, _ producer: Producer,
        _ queue: AnswerQueue<Reply>, _ number: Int
    ) async {
        var document = document
        if document.keySchema != nil || document.valueSchema != nil {
            do { document = try await schemas(user).encode(document) } catch {
                return queue.answer(number, .failure(Self.refusal(error)))
            }
        }
        let sent = document
        await Self.send(sent.record, producer) { result in
            queue.answer(number, result.map { (sent, $0) }.mapError { RESTError($0) })
        }
    }

    private func batch(_ call: Call) async throws -> Answer {
        let cluster = try await clusterName(call)
        let topic = call.request.name("topic_name")
        let entries = try RecordDocument.batch(
            try await call.http.bytes(upTo: settings.bodyLimit), to: topic)
        let producer = try call.clients.producer()
        _ = try await partitionCount(topic, producer, call)
        let queue = AnswerQueue<Reply>(limit: .max)
        for entry in entries {
            let number = await queue.ask()
            switch entry.document {
            case .success(let document):
                await send(document, call.clients, producer, queue, number)
            case .failure(let error): queue.answer(number, .failure(error))
            }
        }
        queue.close()
        var successes: [UInt8] = []
        var failures: [UInt8] = []
        for (entry, reply) in zip(entries, await queue.next(entries.count)) {
            switch reply {
            case .success(let (document, place)):
                if !successes.isEmpty { successes.append(UInt8(ascii: ",")) }
                ProduceReply.append(
                    document, at: place, cluster: cluster, id: entry.id, to: &successes)
            case .failure(let error):
                if !failures.isEmpty { failures.append(UInt8(ascii: ",")) }
                ProduceReply.append(error, id: entry.id, to: &failures)
            }
        }
        let bytes =
            Array("{\"successes\":[".utf8) + successes + Array("],\"failures\":[".utf8) + failures
            + Array("]}".utf8)
        return Answer(status: 207, body: .bytes(bytes))
    }

    /// The id of the cluster, which records of v3 name.
    private func clusterName(_ call: Call) async throws -> String {
        _ = try await resources(call)
        return call.request.name("cluster_id")
    }

    /// Reads records while the body comes, and answers each once it is written.
    private func stream(_ call: Call) async throws -> Answer {
        guard (call.http.headers[.contentType] ?? "application/json").hasPrefix("application/json")
        else {
            throw RESTError(415, "HTTP 415 Unsupported Media Type: send application/json")
        }
        guard call.http.headers[.contentLength] != "0" else {
            throw RESTError(
                422, "Payload error. Request body is empty. Data is required: {\"value\":{…}}")
        }
        let cluster = try await clusterName(call)
        let topic = call.request.name("topic_name")
        _ = try await partitionCount(topic, try call.clients.producer(), call)
        let body = ResponseBody { writer in
            var output = writer
            // The clients must stay for as long as records come.
            try await self.users.acting(for: call.clients.login) { clients in
                let producer = try clients.producer()
                let queue = AnswerQueue<Reply>(limit: Self.openRecords)
                async let reading: Void = self.read(
                    call.http.body, to: topic, call.clients, producer, queue)
                do {
                    while case let replies = await queue.next(), !replies.isEmpty {
                        try await output.write(Self.lines(replies, cluster))
                    }
                } catch {
                    queue.close()
                    throw error
                }
                await reading
            }
            try await output.finish(nil)
        }
        return Answer(body: .stream(body))
    }

    private static func lines(_ replies: [Reply], _ cluster: String) -> ByteBuffer {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(replies.count * 200)
        for reply in replies {
            switch reply {
            case .success(let (document, place)):
                ProduceReply.append(document, at: place, cluster: cluster, to: &bytes)
            case .failure(let error): ProduceReply.append(error, to: &bytes)
            }
            bytes += "\r\n".utf8
        }
        return ByteBuffer(bytes: bytes)
    }

    private func read(
        _ body: RequestBody, to topic: String, _ user: UserClients, _ producer: Producer,
        _ queue: AnswerQueue<Reply>
    ) async {
        var splitter = DocumentSplitter(limit: settings.bodyLimit)
        do {
            for try await piece in body {
                for bytes in try splitter.take(piece.readableBytesView) {
                    let number = await queue.ask()
                    do throws(RESTError) {
                        let document = try RecordDocument(bytes, to: topic)
                        await send(document, user, producer, queue, number)
                    } catch { queue.answer(number, .failure(error)) }
                }
            }
            try splitter.end()
        } catch {
            // Where the next record would begin is not known.
            queue.answer(await queue.ask(), .failure(Self.refusal(error)))
        }
        queue.close()
    }
}
