import KafkaText
import MartletClient
import ToolSupport

/// `martlet delegation-tokens`, `kafka-delegation-tokens.sh` (KIP-48).
enum DelegationTokensTool: Tool {
    static let name = "delegation-tokens"
    static let kafkaNames = ["kafka-delegation-tokens"]
    static let summary = "Create, renew, expire and describe delegation tokens."
    private static let periods = [
        "--create": "--max-life-time-period", "--renew": "--renew-time-period",
        "--expire": "--expiry-time-period",
    ]
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .flag("--create", help: "Create a delegation token."),
            .flag("--renew", help: "Extend the expiry time of a token."),
            .flag("--expire", help: "Expire a token."),
            .flag(
                "--describe",
                help: "Describe the tokens that you are authorized to see, optionally filtered "
                    + "by --owner-principal."),
            .value(
                "--owner-principal", label: "principal",
                help: "The owner of the token, such as User:alice (default with --create: the "
                    + "authenticated user).", isRepeatable: true),
            .value(
                "--renewer-principal", label: "principal",
                help: "A principal that may renew the token, in addition to its owner.",
                isRepeatable: true),
            .value(
                "--max-life-time-period", label: "ms",
                help: "With --create: the maximum lifetime of the token; -1 uses the brokers' "
                    + "limit."),
            .value(
                "--renew-time-period", label: "ms",
                help: "With --renew: the time from now until the token expires; -1 uses the "
                    + "brokers' default."),
            .value(
                "--expiry-time-period", label: "ms",
                help: "With --expire: the time from now until the token expires; -1 expires it "
                    + "immediately."),
            .value(
                "--hmac", label: "text", help: "The token's HMAC in Base64, as printed by --create."
            ),
            .json,
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(
            of: ["--create", "--renew", "--expire", "--describe"], "Command")
        _ = try options.required("--bootstrap-server")
        _ = try options.required("--command-config")
        try options.forbid(
            action, with: periods.filter { $0.key != action }.values.sorted())
        let period = try periods[action].map { name throws(Failure) -> Duration? in
            _ = try options.required(name)
            let ms: Int64 = try options.integer(name, -1...Int64.max) ?? -1
            return ms < 0 ? nil : .milliseconds(ms)
        }
        let cluster = try AdminSession(options, id: "delegation-tokens-tool")
        defer { cluster.close() }
        switch action {
        case "--create": try create(options, lifetime: period ?? nil, cluster, console)
        case "--describe": try describe(options, cluster, console)
        default:
            let code = try code(options)
            let period = period ?? nil
            let end = try cluster.call {
                action == "--renew"
                    ? try await $0.renewDelegationToken(code, for: period)
                    : try await $0.expireDelegationToken(code, after: period)
            }
            let done = action == "--renew" ? "renew" : "expire"
            let date = try LocalDateFormat("yyyy-MM-dd'T'HH:mm").text(end)
            console.print("Completed \(done) operation. New expiry date : \(date)")
        }
        return 0
    }

    private static func code(_ options: ParsedOptions) throws(Failure) -> TokenSecret {
        let text = try options.required("--hmac")
        guard let bytes = Base64.decode(text), !bytes.isEmpty else {
            throw .usage("--hmac is not valid Base64. Pass the HMAC that --create printed.")
        }
        return TokenSecret(bytes)
    }

    private static func create(
        _ options: ParsedOptions, lifetime: Duration?, _ cluster: AdminSession, _ console: Console
    ) throws {
        let owner = options.values("--owner-principal").first
        let renewers = options.values("--renewer-principal")
        let token = try cluster.call {
            try await $0.createDelegationToken(
                owner: owner, renewers: renewers, lifetime: lifetime)
        }
        if options.has("--json") { return console.print(json(token).description) }
        console.print("Created delegation token with tokenId : \(token.id)")
        try show([token], console)
    }

    private static func describe(
        _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) throws {
        let owners = options.values("--owner-principal")
        let tokens = try cluster.call {
            try await $0.describeDelegationTokens(owners: owners.isEmpty ? nil : owners)
        }
        if options.has("--json") {
            return console.print(JSONValue.array(tokens.map(json)).description)
        }
        console.print("Total number of tokens : \(tokens.count)")
        try show(tokens, console)
    }

    // MARK: Output

    private static let columns = [
        ("TOKENID", 15), ("HMAC", 30), ("OWNER", 15), ("REQUESTER", 15), ("RENEWERS", 25),
        ("ISSUEDATE", 15), ("EXPIRYDATE", 15), ("MAXDATE", 15),
    ]

    private static func show(_ tokens: [DelegationToken], _ console: Console) throws(Failure) {
        // Dates are in local time, as in Kafka's tool.
        let dates = try LocalDateFormat("yyyy-MM-dd'T'HH:mm")
        let rows = tokens.map { token in
            [
                token.id, token.hmac.password.text, token.owner, token.requester ?? "",
                "[" + token.renewers.joined(separator: ", ") + "]", dates.text(token.issued),
                dates.text(token.expires), dates.text(token.expiresAtLatest),
            ]
        }
        for row in [columns.map(\.0)] + rows {
            let cells = zip(row, columns).map { TextColumns.pad($0, $1.1) }
            console.print("\n" + cells.joined(separator: " "))
        }
    }

    private static func json(_ token: DelegationToken) -> JSONValue {
        [
            "tokenId": .string(token.id), "hmac": .string(token.hmac.password.text),
            "owner": .string(token.owner), "requester": .string(token.requester ?? ""),
            "renewers": .strings(token.renewers), "issueTimestamp": .integer(token.issued),
            "expiryTimestamp": .integer(token.expires),
            "maxTimestamp": .integer(token.expiresAtLatest),
        ]
    }
}
