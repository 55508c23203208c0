import Hummingbird
import KafkaText
import Logging
import MartletClient
import MartletConsole
import RESTCore
import RegistryService
import Synchronization

/// The HTTP handler of the schema registry or the web console, with its own Kafka clients.
protocol PartResponder: HTTPResponder<BasicRequestContext> {
    /// The size limits for the request bodies that this handler accepts.
    var bodyLimits: BodyLimits { get }
    /// Returns the memory in bytes that a request to `path` needs in addition to its body.
    func workingMemory(for path: String) -> Int
    /// Formats an error that the gateway raises, such as an oversized body, as the registry's or
    /// the console's clients expect it.
    func response(rejecting error: RESTError) -> Response
    func close() async
}

extension ConsoleResponder: PartResponder {
    var bodyLimits: BodyLimits {
        BodyLimits(maxBytes: Self.maxBodyBytes, maxValues: Self.maxBodyValues)
    }

    func response(rejecting error: RESTError) -> Response {
        Self.errorResponse(status: error.status, error.message)
    }
}

extension RegistryResponder: PartResponder {
    var bodyLimits: BodyLimits { BodyLimits(maxBytes: Self.bodyLimit) }

    func workingMemory(for path: String) -> Int { 0 }

    func response(rejecting error: RESTError) -> Response {
        var reply = RESTResponse(error)
        reply.contentType = "application/vnd.schemaregistry.v1+json"
        return reply.response
    }
}

/// The schema registry or the web console within the gateway. Its paths take precedence over the
/// REST API. Each user gets an HTTP handler (responder) on their first request, so the
/// cluster's ACLs determine what each user sees.
final class GatewayPart: Sendable {
    let owns: @Sendable (_ path: String) -> Bool
    /// Whether all requests run as the gateway itself, regardless of their credentials.
    let isShared: Bool
    /// Checks the user's permissions for requests that Kafka would not authorize itself, such as
    /// schema lookups from memory and calls to the Connect worker.
    let admit: @Sendable (UserClients, _ path: String) async throws -> Void
    private let make: @Sendable (BasicCredentials?) throws -> any PartResponder
    /// Each user's HTTP handler and the credentials that its Kafka clients use, by user name.
    private let responders = Mutex<
        [UTF8Key?: (login: BasicCredentials?, responder: any PartResponder)]
    >([:])

    /// - Parameters:
    ///   - owns: returns whether the part serves a path, such as `/subjects`.
    init(
        owns: @escaping @Sendable (_ path: String) -> Bool, isShared: Bool,
        admit: @escaping @Sendable (UserClients, String) async throws -> Void,
        _ make: @escaping @Sendable (BasicCredentials?) throws -> any PartResponder
    ) {
        self.owns = owns
        self.isShared = isShared
        self.admit = admit
        self.make = make
    }

    /// Creates the gateway's schema registry. All users share one instance if the gateway has its
    /// own Kafka credentials or needs none. Otherwise each user needs read access to the schemas
    /// topic, which is rechecked regularly because schemas are served from memory.
    static func registry(_ access: ClientAccess) -> GatewayPart {
        GatewayPart(owns: RegistryResponder.owns, isShared: access.canActWithoutUser) { user, _ in
            try await user.check(.read(UTF8Key(RegistrySettings.defaultTopic)))
        } _: { login in
            RegistryResponder(try access.registrySettings(for: login), logger: access.log)
        }
    }

    static func console(_ api: RESTService) -> GatewayPart {
        let settings = api.settings
        let access = api.access
        return GatewayPart(owns: ConsoleResponder.owns, isShared: !access.authenticatesUsers) {
            user, path in
            // Managing connectors requires ALTER on the cluster, except for requests without
            // credentials, which run as the gateway itself.
            guard user.login != nil, ConsoleResponder.isForConnectors(path) else { return }
            try await user.check(.alterCluster)
        } _: { login in
            try ConsoleResponder(
                try access.network(for: login), connect: settings.connect,
                connectTLS: settings.connect?.hasPrefix("https:") == true ? try access.tls() : nil,
                schemas: schemaSource(for: login, api),
                hosts: settings.address.address.isLoopback ? [] : nil,
                prefix: settings.pathPrefix, isReadOnly: settings.isReadOnly,
                isAuthenticated: { await isStillValid(login, api.users) }, logger: access.log)
        }
    }

    /// Returns false if Kafka rejects the credentials; true if it accepts them or is unreachable.
    private static func isStillValid(_ login: BasicCredentials?, _ users: Users) async -> Bool {
        do { return try await users.acting(for: login) { _ in true } } catch {
            return RESTService.restError(error).status != 401
        }
    }

    /// Returns the console's source of schemas, which is the gateway's schema registry.
    private static func schemaSource(for login: BasicCredentials?, _ api: RESTService)
        -> SchemaSource
    {
        { try await api.users.acting(for: login) { try await api.schemas($0).registry } }
    }

    /// Starts the history of the console's charts if all users share one console. Otherwise each
    /// user's history starts with the first chart, because it needs the user's credentials.
    func startSampling(_ log: Logger) {
        guard isShared else { return }
        do { (try responder(for: nil) as? ConsoleResponder)?.startSampling() } catch {
            log.warning("The console is unavailable: \(error)")
        }
    }

    /// Returns the schema registry instance that serves a user.
    func registryResponder(for login: BasicCredentials?) throws -> RegistryResponder {
        guard let responder = try responder(for: login) as? RegistryResponder else {
            preconditionFailure("the registry part must have a registry responder")
        }
        return responder
    }

    /// Returns a user's HTTP handler. It is created on first use, and replaced if the user's
    /// password has changed.
    ///
    /// - Parameter login: credentials that the cluster has accepted; nil for the gateway's own.
    func responder(for login: BasicCredentials?) throws -> any PartResponder {
        let login = isShared ? nil : login
        let user = login.map { UTF8Key($0.user) }
        return try responders.withLock { responders in
            let known = responders[user]
            if let known, known.login == login { return known.responder }
            let responder = try make(login)
            responders[user] = (login, responder)
            // Close the replaced handler: its Kafka clients still use the user's previous password.
            if let known { Task { await known.responder.close() } }
            return responder
        }
    }

    /// Closes the HTTP handler, and with it the Kafka connections, of a user whose credentials
    /// Kafka has rejected.
    func closeResponder(for login: BasicCredentials) {
        let user = UTF8Key(login.user)
        let responder = responders.withLock { responders in
            responders[user]?.login == login ? responders.removeValue(forKey: user)?.responder : nil
        }
        if let responder { Task { await responder.close() } }
    }

    func close() async {
        let all = responders.withLock { responders in
            defer { responders = [:] }
            return responders.values.map(\.responder)
        }
        for responder in all { await responder.close() }
    }
}
