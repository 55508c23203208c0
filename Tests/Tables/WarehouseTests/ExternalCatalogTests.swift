import Foundation
import Iceberg
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import Testing
import Warehouse

/// A catalog on loopback that sends the given responses in order. Status 0 closes the connection.
private final class ScriptedCatalog: ChannelInboundHandler, Sendable {
    typealias InboundIn = NIOHTTPServerRequestFull

    let script: Mutex<[(status: Int, body: String)]>
    let requests = Mutex<[(line: String, headers: HTTPHeaders, body: String)]>([])
    /// The headers of every response.
    let headers: HTTPHeaders

    init(_ script: [(Int, String)], headers: HTTPHeaders = [:]) {
        self.script = Mutex(script)
        self.headers = headers
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let request = unwrapInboundIn(data)
        let head = request.head
        let body = String(buffer: request.body ?? ByteBuffer())
        requests.withLock { $0.append(("\(head.method) \(head.uri)", head.headers, body)) }
        let (status, text) = script.withLock { $0.isEmpty ? (0, "") : $0.removeFirst() }
        guard status != 0 else { return context.close(promise: nil) }
        let response = HTTPResponseHead(
            version: .http1_1, status: .init(statusCode: status), headers: headers)
        for part in [
            HTTPServerResponsePart.head(response), .body(.byteBuffer(.init(string: text))),
            .end(nil),
        ] {
            context.writeAndFlush(NIOAny(part), promise: nil)
        }
    }

    /// Returns the error of `body`, if any.
    func run(_ properties: [String: String] = [:], _ body: (ExternalCatalog) throws -> Any) throws
        -> CatalogError?
    {
        let server = try ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.configureHTTPServerPipeline()
                    try pipeline.addHandlers(
                        NIOHTTPServerRequestAggregator(maxContentLength: 1 << 20), self)
                }
            }.bind(host: "127.0.0.1", port: 0).wait()
        defer { server.close(promise: nil) }
        let uri = "http://127.0.0.1:\(server.localAddress?.port ?? 0)/api/"
        let warehouse = try WarehouseSettings(
            "/warehouse", s3: S3Settings([:]), workingDirectory: "/")
        let settings = try RESTSettings(properties.merging(["uri": uri]) { $1 })
        do { _ = try body(ExternalCatalog(settings, TableStorage(warehouse) { _ in })) } catch let
            error as CatalogError
        {
            return error
        }
        return nil
    }
}

@Suite struct ExternalCatalogTests {
    private let table = TableIdentifier(namespace: ["a", "b c"], name: "t")
    private let request = CreateTableRequest(
        name: "t", schema: IcebergSchema(fields: [IcebergField(id: 1, name: "n", type: .long)]))

    private func response(at location: String = "s3://bucket/t", config: [String: String] = [:])
        throws -> String
    {
        let uuid = "8a1f2c3e-0000-4000-8000-000000000001"
        let metadata = try TableMetadata(creating: request, location: location, uuid: uuid, now: 0)
        return String(
            decoding: LoadTableResponse(metadata: metadata, metadataLocation: "m", config: config)
                .bytes,
            as: UTF8.self)
    }

    private func error(_ type: String) -> String {
        #"{"error":{"type":"\#(type)","message":"no, t0ken"}}"#
    }

    @Test func classifiesEachOutcomeAndSendsACommitOnce() throws {
        let cases: [(Int, String, load: CatalogError.Kind, commit: CatalogError.Kind)] = [
            (0, "", .unavailable, .unknownOutcome),
            (500, error("X"), .unavailable, .unknownOutcome),
            (503, "", .unavailable, .unknownOutcome), (408, "", .unavailable, .unknownOutcome),
            (429, "", .unavailable, .unavailable), (200, "{", .rejected, .unknownOutcome),
            (200, try response(at: "file:///elsewhere"), .rejected, .unknownOutcome),
            (409, error("CommitFailedException"), .conflict, .conflict),
            (404, error("NoSuchTableException"), .notFound, .notFound),
            (404, "proxy", .rejected, .rejected),
            (401, error("X"), .rejected, .rejected), (400, error("X"), .rejected, .rejected),
            (307, "", .rejected, .rejected),
        ]
        for (status, body, load, commit) in cases {
            let server = ScriptedCatalog([(200, "{}"), (status, body), (200, "{}"), (status, body)])
            let errors = [
                try server.run(["token": "t0ken"]) { try $0.load(table) },
                try server.run(["token": "t0ken"]) {
                    try $0.commit(.init(requirements: [], updates: []), to: table)
                },
            ]
            #expect(errors.map { $0?.kind } == [load, commit], "\(status) \(body)")
            #expect(server.requests.withLock { $0.count } == 4 && !"\(errors)".contains("t0ken"))
        }
    }

    @Test func commitsWithTheTablesOwnTokenAndRenewsIt() throws {
        let server = ScriptedCatalog([
            (200, "{}"), (200, try response(config: ["token": "first"])), (200, try response()),
            (419, ""), (200, try response(config: ["token": "second"])),
            (401, "no, second"),
        ])
        let error = try server.run(["token": "catalog"]) { catalog in
            _ = try catalog.load(table)
            _ = try catalog.commit(.init(requirements: [], updates: []), to: table)
            return try catalog.commit(.init(requirements: [], updates: []), to: table)
        }
        let tokens = server.requests.withLock { $0.flatMap { $0.headers["authorization"] } }
        let expected = ["catalog", "catalog", "first", "first", "catalog", "second"]
        #expect(tokens == expected.map { "Bearer " + $0 })
        #expect(error?.kind == .rejected && error?.description.contains("second") == false)
    }

    @Test(arguments: [
        (503, "30", 30), (429, "600", 600), (429, "601", 600),
        (503, "Tue, 05 Jan 2027 12:01:00 GMT", 60), (503, "Tue, 05 Jan 2027 11:00:00 GMT", 0),
        (503, "soon", 0), (500, "30", 0),
    ])
    func sendsNothingUntilRetryAfter(status: Int, header: String, seconds: Int) throws {
        let server = ScriptedCatalog(
            [(200, "{}"), (status, ""), (200, try response())],
            headers: ["Retry-After": header, "Date": "Tue, 05 Jan 2027 12:00:00 GMT"])
        let error = try server.run { catalog in
            #expect(throws: CatalogError.self) { try catalog.load(table) }
            return try catalog.commit(.init(requirements: [], updates: []), to: table)
        }
        #expect(server.requests.withLock { $0.count } == (seconds > 0 ? 2 : 3))
        #expect(error?.kind == (seconds > 0 ? .unavailable : nil))
        #expect(error?.description.hasSuffix("for \(seconds) s") != false)
    }

    @Test func continuesAfterRetryAfter() throws {
        let server = ScriptedCatalog(
            [(200, "{}"), (429, ""), (200, try response())], headers: ["Retry-After": "1"])
        let start = ContinuousClock.now
        let error = try server.run { catalog in
            while (try? catalog.load(table)) == nil, .now < start + .seconds(60) {
                Thread.sleep(forTimeInterval: 0.05)
            }
            return ()
        }
        #expect(error == nil && server.requests.withLock { $0.count } == 3)
        #expect(.now >= start + .seconds(1))
    }

    @Test func rejectsRemoteSigningByName() throws {
        let key = "s3.remote-signing-enabled"
        let enabled = #"{"defaults":{"\#(key)":"true"}}"#
        let cases = [
            (enabled, [:], true), ("{}", [key: "True"], true), (enabled, [key: "false"], false),
        ]
        for (service, config, isRejected) in cases {
            let server = ScriptedCatalog([(200, service), (200, try response(config: config))])
            let error = try server.run { try $0.load(table) }
            #expect(error?.kind == (isRejected ? .rejected : nil))
            #expect(error?.description.contains(key) != false)
        }
    }

    @Test func followsTheConfigAndRenewsItsToken() throws {
        let config =
            #"{"defaults":{"header.X-A":"default","header.X-B":"b"},"#
            + #""overrides":{"prefix":"p/q%20"}}"#
        let server = ScriptedCatalog([
            (200, #"{"access_token":"old","expires_in":0}"#), (200, config),
            (200, #"{"access_token":"one"}"#), (401, ""), (200, #"{"access_token":"two"}"#),
            (404, error("NoSuchNamespaceException")), (409, error("AlreadyExistsException")),
            (200, "{}"),
            (200, try response()),
        ])
        let properties = [
            "credential": "me:s:&", "warehouse": "w/1", "prefix": "own", "header.X-A": "a",
        ]
        #expect(try server.run(properties) { try $0.create(request, in: table.namespace) } == nil)
        let requests = server.requests.withLock { $0 }
        let token = "POST /api/v1/oauth/tokens"
        let base = "POST /api/v1/p/q%20/namespaces"
        let create = base + "/a%1Fb%20c/tables"
        #expect(
            requests.map(\.line) == [
                token, "GET /api/v1/config?warehouse=w%2F1", token, create, token, create, base,
                base, create,
            ])
        #expect(
            requests[0].body
                == "grant_type=client_credentials&client_id=me&client_secret=s%3A%26&scope=catalog")
        let names = ["authorization", "x-a", "x-b", "x-iceberg-access-delegation"]
        #expect(
            names.flatMap { requests.last?.headers[$0] ?? [] } == [
                "Bearer two", "a", "b", "vended-credentials",
            ])
    }
}
