import KafkaText
import MartletConnect

extension ElasticsearchSink {
    public static func check(_ settings: ElasticsearchSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        func addError(_ key: String, _ error: String) {
            errors.append((key, "Invalid value for configuration \(key): \(error)"))
        }
        if (settings.username == nil) != (settings.password == nil) {
            addError(
                settings.username == nil ? "connection.username" : "connection.password",
                "connection.username and connection.password must be set together")
        }
        if settings.apiKey != nil, settings.username != nil {
            addError(
                "connection.api.key",
                "set either connection.api.key or connection.username, not both")
        }
        let stores = [settings.trustStore, settings.keyStore].compactMap { $0 }
        if settings.security.uppercased() != "SSL", stores.contains(where: { !$0.isEmpty }) {
            addError(
                "elastic.security.protocol",
                "the trust store and key store apply only with SSL; set it to SSL, or remove them")
        }
        let hasType = settings.streamType.lowercased() != "none"
        if hasType == (settings.streamDataset ?? "").isEmpty {
            addError(
                hasType ? "data.stream.dataset" : "data.stream.type",
                "data.stream.type and data.stream.dataset must be set together")
        }
        if settings.writeMethod.lowercased() == "upsert",
            hasType || settings.resourceUsage.lowercased().hasSuffix("datastream")
        {
            addError("write.method", "data streams do not support upsert; use insert")
        }
        do throws(RunFailure) { _ = try ResourceNames(settings) } catch {
            errors.append(("topic.to.external.resource.mapping", error.description))
        }
        return errors
    }

    /// Checks that a node responds, accepts the credentials and has a supported version, and that
    /// the external resources exist.
    public static func checkConnection(
        _ settings: ElasticsearchSettings
    ) async -> [(key: String, error: String)] {
        var settings = settings
        // Unlike a task, validation does not retry, so it allows a slow node more time.
        settings.connectTimeout = 5_000
        settings.readTimeout = 20_000
        let client: SearchClient
        do { client = try SearchClient(settings) } catch {
            return [("elastic.security.protocol", "Cannot set up TLS: \(error)")]
        }
        let error = await connectionError(settings, client)
        await client.close()
        return error.map { found in found.keys.map { ($0, found.reason) } } ?? []
    }

    private static func connectionError(
        _ settings: ElasticsearchSettings, _ client: SearchClient
    ) async -> (keys: [String], reason: String)? {
        let response: HTTPCalls.Reply
        do { response = try await client.nodeInformation() } catch {
            let proxy = (settings.proxyHost ?? "").isEmpty ? [] : ["proxy.host"]
            return (["connection.url"] + proxy, "Could not connect to Elasticsearch: \(error)")
        }
        if response.status == 401 {
            let keys =
                settings.apiKey == nil
                ? ["connection.username", "connection.password"] : ["connection.api.key"]
            return (keys, "Could not authenticate; check \(keys.joined(separator: " and "))")
        }
        // Any other status passes, because a user with write access may not be allowed to monitor.
        let version = (try? JSONValue(parsing: response.body))?["version"]
        if version?["distribution"] == nil, let number = version?["number"]?.string,
            let major = Int(number.prefix { $0 != "." }), major < 7
        {
            return (["connection.url"], "Elasticsearch \(number) is not supported; use 7 or later")
        }
        let key = "topic.to.external.resource.mapping"
        do {
            for name in try ResourceNames(settings).externalNames
            where try await client.send("HEAD", "/" + PercentEncoding.encode(name)).status == 404 {
                return ([key], "\(name), which is named in \(key), does not exist; create it")
            }
        } catch { return ([key], "Cannot check the resources in \(key): \(error)") }
        return nil
    }
}
