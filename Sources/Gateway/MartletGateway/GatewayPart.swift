import Hummingbird
import Logging
import MartletClient
import MartletConsole
import RESTCore
import RegistryService
import Synchronization

/// What answers the paths of a part, and has clients of its own.
protocol PartResponder: HTTPResponder<BasicRequestContext> {
    func close() async
}
extension ConsoleResponder: PartResponder {}
extension RegistryResponder: PartResponder {}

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
    private let made = Mutex<[String?: (login: Login?, responder: any PartResponder)]>([:])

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
            try await user.check(.read(RegistrySettings.usualTopic))
        } _: { login in
            RegistryResponder(
                RegistrySettings(network: try access.network(for: login)), logger: access.log)
        }
    }

    static func console(_ api: RESTService) -> GatewayPart {
        let (settings, access) = (api.settings, api.access)
        return GatewayPart(owns: ConsoleResponder.owns, isShared: !access.hasLogins) { user, path in
            try await user.check(ConsoleResponder.isForConnectors(path) ? .alterCluster : .logIn)
        } _: { login in
            try ConsoleResponder(
                try access.network(for: login), connect: settings.connect,
                schemas: schemaSource(for: login, api),
                hosts: settings.address.isLocal ? [] : nil, logger: access.log)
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
        return try made.withLock { made in
            let known = made[login?.user]
            if let known, known.login == login { return known.responder }
            let responder = try make(login)
            made[login?.user] = (login, responder)
            // It has the user's former password.
            if let known { Task { await known.responder.close() } }
            return responder
        }
    }

    func close() async {
        let all = made.withLock { made in
            defer { made = [:] }
            return made.values.map(\.responder)
        }
        for responder in all { await responder.close() }
    }
}
