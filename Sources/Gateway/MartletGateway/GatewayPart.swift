import Hummingbird
import KafkaText
import Logging
import MartletClient
import MartletConsole
import RESTCore
import RegistryService
import Synchronization

/// What answers the paths of a part, and has clients of its own.
protocol PartResponder: HTTPResponder<BasicRequestContext> {
    /// The limits on its request bodies.
    var bodyLimits: BodyLimits { get }
    /// Returns the bytes that serving `path` needs in addition to those of the request body.
    func workingMemory(for path: String) -> Int
    /// Returns the response, in the part's format, to a request that the gateway rejects for it.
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
        var answer = Answer(error)
        answer.contentType = "application/vnd.schemaregistry.v1+json"
        return answer.response
    }
}

/// A part of the gateway that answers paths of its own, and is asked before the REST API. Each user
/// has a responder of their own, made with their first request: a gateway that nobody uses has no
/// clients, and the cluster's rules decide what a user sees.
final class GatewayPart: Sendable {
    let owns: @Sendable (_ path: String) -> Bool
    /// Whether all requests are answered for the gateway itself, whatever login they have.
    let isShared: Bool
    /// Checks what the responder's clients would not find out by themselves.
    let admit: @Sendable (UserClients, _ path: String) async throws -> Void
    private let make: @Sendable (Login?) throws -> any PartResponder
    /// By the user's name.
    private let made = Mutex<[UTF8Key?: (login: Login?, responder: any PartResponder)]>([:])

    /// - Parameters:
    ///   - owns: whether a path, `/subjects`, is the part's.
    init(
        owns: @escaping @Sendable (_ path: String) -> Bool, isShared: Bool,
        admit: @escaping @Sendable (UserClients, String) async throws -> Void,
        _ make: @escaping @Sendable (Login?) throws -> any PartResponder
    ) {
        self.owns = owns
        self.isShared = isShared
        self.admit = admit
        self.make = make
    }

    /// One for all where the gateway can act for itself. Else schemas are for those who may read
    /// their topic; they are answered from memory, so that is asked again and again.
    static func registry(_ access: ClientAccess) -> GatewayPart {
        GatewayPart(owns: RegistryResponder.owns, isShared: access.actsForItself) { user, _ in
            try await user.check(.read(UTF8Key(RegistrySettings.usualTopic)))
        } _: { login in
            RegistryResponder(
                RegistrySettings(network: try access.network(for: login)), logger: access.log)
        }
    }

    static func console(_ api: RESTService) -> GatewayPart {
        let (settings, access) = (api.settings, api.access)
        return GatewayPart(owns: ConsoleResponder.owns, isShared: !access.hasLogins) { user, path in
            // Requests without credentials act as the gateway, which may use its own worker.
            guard user.login != nil, ConsoleResponder.isForConnectors(path) else { return }
            try await user.check(.alterCluster)
        } _: { login in
            try ConsoleResponder(
                try access.network(for: login), connect: settings.connect,
                schemas: schemaSource(for: login, api),
                hosts: settings.address.isLocal ? [] : nil,
                isAuthenticated: { await isStillValid(login, api.users) }, logger: access.log)
        }
    }

    /// Returns whether Kafka has not rejected the credentials; true while it is unreachable.
    private static func isStillValid(_ login: Login?, _ users: Users) async -> Bool {
        do { return try await users.acting(for: login) { _ in true } } catch {
            return RESTService.refusal(error).status != 401
        }
    }

    /// How long a page waits for schemas. Later ones have them; until then data are shown as bytes.
    private static let schemaPatience = Duration.seconds(5)

    /// What the registry's part knows of data with schemas.
    private static func schemaSource(for login: Login?, _ api: RESTService) -> SchemaSource {
        SchemaSource(topic: RegistrySettings.usualTopic) {
            let registry: RegistryResponder
            do {
                registry = try await api.users.acting(for: login) {
                    try await api.schemas($0).registry
                }
            } catch ClientError.broker(.topicAuthorizationFailed, _) {
                // Who may not read schemas sees bytes.
                return nil
            }
            guard await registry.isReady(within: schemaPatience) else {
                api.log.warning(
                    "records are shown as bytes: the registry has not read its topic yet")
                return nil
            }
            let session = DecodingSession()
            return { data in
                registry.json(of: data, in: session).map {
                    SchemaText(schemaID: $0.schemaID, json: $0.json)
                }
            }
        }
    }

    /// The responder of the registry's part.
    func registryResponder(for login: Login?) throws -> RegistryResponder {
        guard let responder = try responder(for: login) as? RegistryResponder else {
            preconditionFailure("the registry's part has another responder")
        }
        return responder
    }

    /// - Parameter login: one that the cluster has accepted; nil for the gateway's own.
    func responder(for login: Login?) throws -> any PartResponder {
        let login = isShared ? nil : login
        let user = login.map { UTF8Key($0.user) }
        return try made.withLock { made in
            let known = made[user]
            if let known, known.login == login { return known.responder }
            let responder = try make(login)
            made[user] = (login, responder)
            // It has the user's former password.
            if let known { Task { await known.responder.close() } }
            return responder
        }
    }

    /// Closes the responder of credentials that Kafka has rejected, and with it its connections.
    func closeResponder(for login: Login) {
        let user = UTF8Key(login.user)
        let responder = made.withLock { made in
            made[user]?.login == login ? made.removeValue(forKey: user)?.responder : nil
        }
        if let responder { Task { await responder.close() } }
    }

    func close() async {
        let all = made.withLock { made in
            defer { made = [:] }
            return made.values.map(\.responder)
        }
        for responder in all { await responder.close() }
    }
}
