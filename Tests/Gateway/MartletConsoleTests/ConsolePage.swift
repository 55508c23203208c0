import Foundation
import FoundationNetworking
import KafkaText
import Logging
import MartletClient
import MartletHTTPServer
import MartletTesting
import Testing

@testable import MartletConsole

/// A console on the test's node, with a client that sends requests as the console's page does.
final class ConsolePage: Sendable {
    struct PageResponse {
        let status: Int
        let headers: [String: String]
        let text: String

        /// The body's fields.
        var json: JSONObject { (try? JSONValue(parsing: text))?.object ?? [:] }
        var rows: [JSONObject] { json["rows"]?.array?.compactMap(\.object) ?? [] }
    }

    let console: ConsoleResponder
    private let listener: HTTPListener
    let origin: String
    let token: String

    /// Starts a console, opens its page, runs `body` and shuts down.
    static func with(_ body: (ConsolePage) async throws -> Void) async throws {
        let martlet = try #require(Martlet.current)
        let page = try await ConsolePage(martlet.bootstrap)
        do { try await body(page) } catch {
            await page.close()
            throw error
        }
        await page.close()
    }

    private init(_ bootstrap: String) async throws {
        let quiet = Logger(label: "console") { _ in SwiftLogNoOpLogHandler() }
        console = try ConsoleResponder(
            NetworkSettings(bootstrap: try BrokerAddress.list(bootstrap)), logger: quiet)
        listener = try HTTPListener(host: "127.0.0.1", port: 0, console, logger: quiet) {
            Issue.record("\($0) failed: \($1)")
        }
        origin = "http://127.0.0.1:\(listener.port)"
        let html = try await Self.send(
            URLRequest(url: try #require(URL(string: origin + "/console"))))
        token = String(try #require(html.text.firstMatch(of: /console-token" content="(\w+)"/)).1)
    }

    private func close() async {
        await console.close()
        do { try listener.close() } catch { Issue.record("the listener did not end: \(error)") }
    }

    /// - Parameter headers: Headers in addition to those that the page sends. A `nil` value omits
    ///   one.
    func send(
        _ method: String, _ path: String, _ body: JSONObject? = nil,
        headers: [String: String?] = [:]
    ) async throws -> PageResponse {
        var request = URLRequest(url: try #require(URL(string: origin + path)))
        request.httpMethod = method
        if method != "GET" {
            request.httpBody = Data(JSONValue.object(body ?? [:]).bytes)
            request.setValue(origin, forHTTPHeaderField: "Origin")
            request.setValue(token, forHTTPHeaderField: "X-Martlet-Token")
        }
        for (name, value) in headers { request.setValue(value, forHTTPHeaderField: name) }
        return try await Self.send(request)
    }

    func get(_ path: String) async throws -> PageResponse {
        try await send("GET", "/console/api/\(path)")
    }

    /// Sends a POST request and expects success.
    @discardableResult
    func post(_ path: String, _ body: JSONObject) async throws -> JSONObject {
        let reply = try await send("POST", "/console/api/\(path)", body)
        #expect(reply.status == 200, "\(path): \(reply.text)")
        return reply.json
    }

    private static func send(_ request: URLRequest) async throws -> PageResponse {
        let (data, response) = try await URLSession.shared.data(for: request)
        let http = try #require(response as? HTTPURLResponse)
        let headers = http.allHeaderFields.map { ("\($0)".lowercased(), "\($1)") }
        return PageResponse(
            status: http.statusCode, headers: Dictionary(headers, uniquingKeysWith: { $1 }),
            text: String(decoding: data, as: UTF8.self))
    }
}
