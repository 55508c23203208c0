import KafkaRecords
import KafkaText
import MartletConnect
import Synchronization

/// Sends requests to one node of a cluster, and fails over to the next when that node stops
/// responding.
final class SearchClient: Sendable {
    private let calls: HTTPCalls
    private let urls: [String]
    private let headers: [(String, String)]
    private let compresses: Bool
    private let current = Atomic(0)

    init(_ settings: ElasticsearchSettings) throws {
        urls = settings.nodes
        compresses = settings.compresses
        if let key = settings.apiKey, !key.text.isEmpty {
            headers = [("Authorization", "ApiKey \(key.text)")]
        } else if let user = settings.username, let password = settings.password {
            let login = Base64.encode(Array("\(user):\(password.text)".utf8))
            headers = [("Authorization", "Basic \(login)")]
        } else {
            headers = []
        }
        calls = try HTTPCalls(settings.http)
    }

    func close() async { await calls.close() }

    /// Returns the response to `GET /` of the first node that is available, which then receives
    /// the further requests.
    ///
    /// - Throws: the error of the last node if none is available.
    func nodeInformation() async throws -> HTTPCalls.Reply {
        var failure: any Error = RunFailure("connection.url is empty")
        for (node, url) in urls.enumerated() {
            do {
                let response = try await calls.send("GET", url + "/", headers: headers)
                guard response.status < 500 else {
                    throw RetriableError("GET \(url): \(response.status) \(response.text)")
                }
                current.store(node, ordering: .relaxed)
                return response
            } catch { failure = error }
        }
        throw failure
    }

    /// Sends a request.
    ///
    /// - Throws: `RetriableError` if the cluster does not respond or is overloaded; `AccessDenied`
    ///   if authentication or authorization fails.
    func send(
        _ method: String, _ path: String, _ body: [UInt8] = [],
        type: String = "application/json"
    ) async throws -> HTTPCalls.Reply {
        var headers = headers
        var body = body
        if !body.isEmpty {
            headers.append(("Content-Type", type))
            if compresses {
                headers.append(("Content-Encoding", "gzip"))
                body = try Compression.compress(body.span.bytes, as: .gzip)
            }
        }
        let node = current.load(ordering: .relaxed)
        let url = urls[node] + path
        let response: HTTPCalls.Reply
        do {
            response = try await calls.send(method, url, headers: headers, body: body)
        } catch let error as RetriableError {
            current.store((node + 1) % urls.count, ordering: .relaxed)
            throw error
        }
        switch response.status {
        case 408, 429, 500...:
            current.store((node + 1) % urls.count, ordering: .relaxed)
            throw RetriableError("\(method) \(url): \(response.status) \(response.text)")
        case 403 where response.text.contains("cluster_block_exception"):
            throw RetriableError("\(method) \(url): \(response.status) \(response.text)")
        case 401, 403:
            throw AccessDenied(
                "\(method) \(url): \(response.status) \(response.text); check connection.username, "
                    + "connection.password and connection.api.key"
            )
        default: return response
        }
    }
}

extension ElasticsearchSettings {
    /// The node URLs without trailing slashes. If any uses `https`, all do.
    var nodes: [String] {
        let isSecure = urls.contains { $0.lowercased().hasPrefix("https://") }
        return urls.map { url in
            var rest = url[...]
            if let scheme = url.firstRange(of: "://") { rest = url[scheme.upperBound...] }
            while rest.last == "/" { rest.removeLast() }
            return "\(isSecure ? "https" : "http")://\(rest)"
        }
    }

    var http: HTTPOptions {
        var options = HTTPOptions()
        // In Java clients, 0 means no timeout.
        options.connectTimeout = connectTimeout == 0 ? 43_200_000 : connectTimeout
        options.readTimeout = readTimeout == 0 ? 604_800_000 : readTimeout
        options.idleTimeout = idleTimeout < 0 ? 86_400_000 : idleTimeout
        if let proxyHost, !proxyHost.isEmpty {
            options.proxy = HTTPProxy(
                host: proxyHost, port: proxyPort, user: proxyUser, password: proxyPassword)
        }
        guard security.uppercased() == "SSL" else { return options }
        var tls = HTTPSecurity()
        tls.trustStore = trustStore
        tls.trustStorePassword = trustStorePassword
        tls.keyStore = keyStore
        tls.keyStorePassword = keyStorePassword
        tls.keyPassword = keyPassword
        tls.verifiesHostName = !hostNameCheck.isEmpty
        options.tls = tls
        return options
    }
}
