import ConnectCore
import KafkaText
import PostgresWire
import Testing

@testable import PostgresConnector

@Suite struct DriverOptionTests {
    private func sink(_ options: String, _ more: [String: String] = [:]) throws -> JDBCSinkSettings
    {
        let config = [
            "connection.url": "jdbc:postgresql://db/shop?" + options, "connection.user": "me",
        ]
        return try JDBCSinkSettings(config: config.merging(more) { $1 })
    }

    private func errors(
        _ options: String, _ more: [String: String] = [:]
    ) throws -> [(key: String, error: String)] {
        let rejected = JDBCSinkSettings.keys.rejections(in: more)
        guard rejected.isEmpty else { return rejected.map { ($0.key, $0.error.description) } }
        return JDBCSink<ConfluentJDBCSink>.check(try sink(options, more))
    }

    @Test func sendsSchemaAndOptionsAtStartup() throws {
        let address = try sink("currentSchema=staging%2Cpublic&options=-c+work_mem%3D8MB").address()
        #expect(
            address.parameters.map { "\($0.0): \($0.1)" }
                == ["options: -c work_mem=8MB", "search_path: staging,public"])
    }

    @Test(arguments: [
        ("", "prefer"), ("ssl=false", "prefer"), ("ssl=true", "verify-full"),
        ("ssl", "verify-full"),
        ("ssl=TRUE&sslmode=Require", "require"), ("ssl=true&sslmode=disable", "disable"),
    ])
    func derivesSSLModeAsTheDriverDoes(options: String, mode: String) throws {
        #expect(try sink(options).address().encryption.rawValue == mode)
    }

    @Test func sslFactorySelectsVerification() throws {
        let trusting = try sink("ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory")
            .address()
        #expect(trusting.encryption.isRequired && trusting.verification == .none)
        let system = try sink("sslmode=require&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory")
        #expect(try system.address().verification == .noHostnameVerification)
    }

    @Test func urlOverridesPassThroughKeys() throws {
        let more = ["connection.ssl": "true", "connection.currentSchema": "a"]
        let address = try sink("currentSchema=b&user=you&password=a+b", more).address()
        #expect(address.encryption == .verifyFull && address.parameters.map(\.1) == ["b"])
        #expect(address.user == "you" && address.password?.text == "a+b")
    }

    @Test(arguments: [
        "channelBinding=require", "gssEncMode=require", "socketFactory=a.B", "sslfactory=a.B",
        "requireAuth=scram-sha-256", "service=x", "ssl=1", "sslmode=strict", "connectTimeout=-1",
        "targetServerType=x", "sslhostnameverifier=a.B", "authenticationPluginClassName=a.B",
    ])
    func rejectsOptionByName(option: String) throws {
        let parts = option.split(separator: "=").map(String.init)
        let inURL = try errors(option)
        #expect(inURL.map(\.key) == ["connection.url"] && inURL[0].error.contains(parts[0]))
        let key = "connection." + parts[0]
        #expect(try errors("", [key: parts[1]]).map(\.key) == [key])
    }

    @Test func parsesSeveralHostsAndTimeouts() throws {
        let url =
            "jdbc:postgresql://a,[::1]:7,c:8/shop?targetServerType=preferSlave&socketTimeout=9"
            + "&loadBalanceHosts=true&loginTimeout=0.5"
        let address = try sink("", ["connection.url": url]).address()
        #expect(address.servers.map(\.description) == ["a:5432", "[::1]:7", "c:8"])
        #expect(address.target == .preferSecondary && address.balancesLoad)
        #expect(address.socketTimeoutSeconds == 9 && address.loginTimeoutSeconds == 1)
    }

    @Test(arguments: [(0, true), (1, false)])
    func limitsTheNumberOfHosts(excess: Int, isValid: Bool) throws {
        let hosts = Array(repeating: "db", count: PostgresAddress.maxServers + excess)
        let url = "jdbc:postgresql://\(hosts.joined(separator: ","))/shop"
        #expect(try errors("", ["connection.url": url]).isEmpty == isValid)
    }

    @Test func pointsToJavaConnectorsForOtherDatabases() throws {
        let found = try errors("", ["connection.url": "jdbc:oracle:thin:me/hunter2@db"])
        #expect(found.map(\.key) == ["connection.url"])
        #expect(found.allSatisfy { $0.error.contains("docs/guides/java-connectors.md") })
    }

    @Test func acceptsDefaultsAndTuning() throws {
        let settings = try sink(
            "channelBinding=prefer&reWriteBatchedInserts=true&typo=1&password=a&b")
        #expect(JDBCSink<AivenJDBCSink>.check(settings).isEmpty)
        #expect(try settings.address().ignoredOptions == ["typo", "an option after the password"])
    }

    @Test(arguments: [
        "jdbc:mysql://db/x?password=hunter2", "jdbc:postgresql://me:hunter2@db:5432/x",
        "jdbc:postgresql://db/x;password=hunter2", "jdbc:postgresql://a,b;password=hunter2",
        "jdbc:postgresql://db/x?sslmode=hunter2", "jdbc:postgresql://db/x?user=me?password=hunter2",
    ])
    func errorsOmitThePassword(url: String) throws {
        let polling = try PollingSettings(
            config: ["connection.url": url, "mode": "bulk", "topic.prefix": "p"])
        for errors in [
            try errors("", ["connection.url": url]),
            PollingSettings.check(polling),
        ] {
            #expect(errors.count == 1 && !errors.contains { $0.error.contains("hunter2") })
        }
    }

    @Test(arguments: [
        ("topics.to.tables.mapping", "a"), ("jdbc.credentials.provider.class", "a.B"),
        ("db.timezone", "Mars"), ("dialect.name", "MySqlDatabaseDialect"),
        ("table.name.format", "\"a"),
    ])
    func rejectsSinkKey(key: String, value: String) throws {
        #expect(try errors("", [key: value]).map(\.key) == [key])
    }

    @Test func rejectsKeyFieldsThatWouldFailEveryRecord() throws {
        let settings = try sink("", ["pk.mode": "kafka", "pk.fields": "a,b"])
        #expect(JDBCSinkSettings.check(settings).map(\.key) == ["pk.fields"])
    }

    @Test(arguments: [
        ("22001", true), ("23505", true), ("2200H", false), ("42501", false), ("42P01", false),
        ("25006", false), ("53100", false), ("08006", false), ("40P01", false), ("57014", false),
    ])
    func toleratesOnlyErrorsOfTheRow(code: String, isCausedByRow: Bool) {
        let error = PostgresError.server(code: code, message: "", detail: nil, hint: nil)
        #expect(error.isCausedByRow == isCausedByRow)
    }
}
