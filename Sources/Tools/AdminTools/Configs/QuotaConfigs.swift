import KafkaText
import MartletClient
import ToolSupport

/// Implements `martlet configs` for users, clients and IP addresses: describes and alters their
/// quotas, and the SCRAM credentials of users.
struct QuotaConfigs {
    private static let clientQuotaKeys = [
        "producer_byte_rate", "consumer_byte_rate", "request_percentage",
        "controller_mutation_rate",
    ]
    private static let ipQuotaKeys = ["connection_creation_rate"]
    /// Maps each entity type to its protocol name and Kafka's display name.
    private static let types = [
        "users": ("user", "user-principal"), "clients": ("client-id", "client-id"),
        "ips": ("ip", "ip"),
    ]
    private static let mechanisms: [String: ScramMechanism] = [
        "SCRAM-SHA-256": .sha256, "SCRAM-SHA-512": .sha512,
    ]

    private let entities: [ConfigEntity]
    private let console: Console
    private var isUsersOnly: Bool { entities.map(\.type) == ["users"] }

    init(_ entities: [ConfigEntity], _ console: Console) {
        self.entities = entities
        self.console = console
    }

    // MARK: Describe

    func describe(_ cluster: AdminSession, isJSON: Bool) throws {
        let quotas = try quotas(cluster).map { (key: UTF8Key(Self.subject($0.entity)), quota: $0) }
            .sorted { $0.key < $1.key }
            .map { (entity: $1.entity, values: $1.values.sorted { $0.key < $1.key }) }
        var credentials: UTF8Dictionary<Result<[ScramMechanism: Int32], ClientError>> = [:]
        if isUsersOnly, entities[0].name != "" {
            let users = entities[0].name.map { [$0] }
            credentials = try cluster.call {
                try await $0.describeScramCredentials(exactUsers: users)
            }
        }
        let known = credentials.filter { _, result in
            if case .failure(.broker(.resourceNotFound, _)) = result { false } else { true }
        }.sortedByKey()
        if isJSON { return console.print(Self.json(quotas, known).description) }
        for (entity, values) in quotas {
            let texts = values.map { "\($0.key)=\(JSONValue.double($0.value).description)" }
            console.print(
                "Quota configs for \(Self.subject(entity)) are \(texts.joined(separator: ", "))")
        }
        for (user, result) in known {
            switch result {
            case .success(let found):
                let texts = Self.names(found).map { "\($0.name)=iterations=\($0.iterations)" }
                console.print(
                    "SCRAM credential configs for user-principal '\(user)' are "
                        + texts.joined(separator: ", "))
            case .failure(let error):
                console.print(
                    "Error retrieving SCRAM credential configs for user-principal '\(user)': "
                        + error.cause)
            }
        }
    }

    /// Returns the quotas that match the selected entities strictly: a query for a user omits the
    /// quotas of (user, client ID) pairs.
    private func quotas(
        _ cluster: AdminSession
    ) throws -> [(entity: ClientQuotaEntity, values: [String: Double])] {
        var matches: [String: ClientQuotaMatch] = [:]
        for entity in entities {
            guard let (type, _) = Self.types[entity.type] else { continue }
            matches[type] = entity.name.map { $0.isEmpty ? .default : .name($0) } ?? .any
        }
        let wanted = matches
        return try cluster.call { try await $0.listClientQuotas(wanted, isStrict: true) }
    }

    /// Formats an entity, such as `user-principal 'alice', the default client-id`.
    private static func subject(_ entity: ClientQuotaEntity) -> String {
        ["users", "clients", "ips"].compactMap { types[$0] }.compactMap { type, title in
            entity[type].map { name in
                name.map { "\(title) '\($0)'" } ?? "the default \(title)"
            }
        }.joined(separator: ", ")
    }

    private static func names(
        _ credentials: [ScramMechanism: Int32]
    ) -> [(name: String, iterations: Int32)] {
        mechanisms.sorted { $0.key < $1.key }.compactMap { name, mechanism in
            credentials[mechanism].map { (name, $0) }
        }
    }

    private static func json(
        _ quotas: [(entity: ClientQuotaEntity, values: [(key: String, value: Double)])],
        _ credentials: [(key: String, value: Result<[ScramMechanism: Int32], ClientError>)]
    ) -> JSONValue {
        [

            "quotas": .array(
                quotas.map { entity, values in
                    [

                        "entity": .object(
                            JSONObject(
                                entity.sorted { $0.key < $1.key }.map {
                                    ($0.key, .stringOrNull($0.value))
                                })),
                        "configs": .object(JSONObject(values.map { ($0.key, .double($0.value)) })),
                    ]
                }),
            "scram": .array(
                credentials.map { user, result in
                    let found = names((try? result.get()) ?? [:])
                    return [
                        "user": .string(user),
                        "iterations": .object(
                            JSONObject(found.map { ($0.name, .integer($0.iterations)) })),
                    ]
                }),
        ]
    }

    // MARK: Alter

    /// Throws unless the changes are valid for these entities and can be applied in one request.
    func check(_ changes: [(name: String, value: String?)]) throws(Failure) {
        if entities[0].type == "ips" {
            // A quota that was stored for a host name can still be deleted.
            if let name = entities[0].name, entities[0].isHostName,
                changes.contains(where: { $0.value != nil })
            {
                throw .usage(
                    "\(name) is not a valid IP address. Brokers do not resolve host names, so set "
                        + "a quota for each address of the host.")
            }
            return try reject(changes.map(\.name), "connection quota configs", "added", ", ") {
                Self.ipQuotaKeys.contains($0)
            }
        }
        let isQuota = { (name: String) in Self.clientQuotaKeys.contains(name) }
        let isCredential = { (name: String) in Self.mechanisms[name] != nil }
        for (part, verb) in [
            (changes.filter { $0.value != nil }, "added"),
            (changes.filter { $0.value == nil }, "deleted"),
        ] {
            if isUsersOnly {
                try reject(part.map(\.name), "quota and SCRAM credential configs", verb) {
                    isQuota($0) || isCredential($0)
                }
            } else {
                try reject(part.map(\.name), "quota configs", verb, unless: isQuota)
            }
        }
        guard changes.contains(where: { isCredential($0.name) }) else { return }
        guard entities[0].name != "" else {
            throw Failure(
                "The use of --entity-default or --user-defaults is not allowed with User SCRAM "
                    + "Credentials using --bootstrap-server.")
        }
        guard !changes.contains(where: { isQuota($0.name) }) else {
            throw Failure(
                "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' "
                    + "using --bootstrap-server.")
        }
    }

    private func reject(
        _ names: [String], _ what: String, _ verb: String, _ separator: String = ",",
        unless isKnown: (String) -> Bool
    ) throws(Failure) {
        let unknown = names.filter { !isKnown($0) }
        guard !unknown.isEmpty else { return }
        let type = entities.contains { $0.type == "clients" } ? "clients" : entities[0].type
        throw Failure(
            "Only \(what) can be \(verb) for '\(type)' using --bootstrap-server. Unexpected "
                + "config names: \(unknown.joined(separator: separator))")
    }

    /// Changes quotas, or the credentials of a user.
    func alter(_ changes: [(name: String, value: String?)], _ cluster: AdminSession) throws {
        if changes.contains(where: { Self.mechanisms[$0.name] != nil }) {
            return try alterCredentials(of: entities[0].name ?? "", changes, cluster)
        }
        let present = try quotas(cluster).first?.values ?? [:]
        let missing = changes.filter { $0.value == nil && present[$0.name] == nil }.map(\.name)
        guard missing.isEmpty else {
            throw Failure("Invalid config(s): \(missing.joined(separator: ","))")
        }
        var values: [String: Double?] = [:]
        for (name, text) in changes {
            guard let text else {
                values.updateValue(nil, forKey: name)
                continue
            }
            guard let value = Double(text.trimmed) else {
                throw Failure("Cannot parse quota configuration value for \(name): \(text)")
            }
            values[name] = value
        }
        var entity: ClientQuotaEntity = [:]
        for part in entities {
            guard let (type, _) = Self.types[part.type] else { continue }
            entity.updateValue(part.name.flatMap { $0.isEmpty ? nil : $0 }, forKey: type)
        }
        let all = [entity: values]
        for (_, result) in try cluster.call({ try await $0.alterClientQuotas(all) }) {
            try result.get()
        }
    }

    private func alterCredentials(
        of user: String, _ changes: [(name: String, value: String?)], _ cluster: AdminSession
    ) throws {
        var set: [ScramCredential] = []
        var deleted: [ScramMechanism] = []
        for (name, text) in changes {
            guard let mechanism = Self.mechanisms[name] else { continue }
            if let text {
                set.append(try Self.credential(mechanism, name, text))
            } else {
                deleted.append(mechanism)
            }
        }
        let added = [user: set]
        let removed = [user: deleted]
        let results = try cluster.call {
            try await $0.alterScramCredentials(set: added, delete: removed)
        }
        try results[user]?.get()
    }

    /// Parses a SCRAM credential of `--add-config`: `password=secret`, optionally preceded by
    /// `iterations=8192,`.
    static func credential(
        _ mechanism: ScramMechanism, _ name: String, _ text: String
    ) throws(Failure) -> ScramCredential {
        let minimum = ScramHash.iterations.lowerBound
        let maximum = ScramHash.iterations.upperBound
        let invalid = Failure(
            "Invalid credential property \(name)=\(text.isEmpty ? "" : "...").",
            remedy: "Use the format \(name)=[iterations=\(minimum),password=secret].")
        var rest = text[...]
        var iterations = minimum
        if rest.hasPrefix("iterations=") {
            let number = rest.dropFirst("iterations=".count).prefix { $0 != "," }
            guard let count = Int32(number) else { throw invalid }
            iterations = count == -1 ? minimum : Int(count)
            rest = rest.dropFirst("iterations=".count + number.count + 1)
        }
        guard let password = rest.droppingBytePrefix("password=") else { throw invalid }
        guard iterations >= minimum else {
            throw Failure(
                "Iterations \(iterations) is less than the minimum \(minimum) required for \(name)")
        }
        guard iterations <= maximum else {
            throw Failure(
                "Iterations \(iterations) is more than the maximum \(maximum) allowed for \(name)")
        }
        return ScramCredential(
            mechanism, password: Secret(String(password)),
            iterations: Int32(iterations))
    }
}
