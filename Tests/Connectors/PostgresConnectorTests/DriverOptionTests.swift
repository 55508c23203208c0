import ConnectCore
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
        let inURL = JDBCSinkSettings.check(try sink(option))
        #expect(inURL.map(\.key) == ["connection.url"] && inURL[0].error.contains(parts[0]))
        let key = "connection." + parts[0]
        #expect(JDBCSinkSettings.check(try sink("", [key: parts[1]])).map(\.key) == [key])
        for key in ["database." + parts[0], "driver." + parts[0]] where key != "database.sslmode" {
            #expect(
                PostgresSourceSettings.check(try sourceSettings([key: parts[1]])).map(\.key) == [
                    key
                ])
        }
    }

    @Test func acceptsDefaultsAndTuning() throws {
        let settings = try sink(
            "channelBinding=prefer&reWriteBatchedInserts=true&typo=1&password=a&b")
        #expect(JDBCSinkSettings.check(settings).isEmpty)
        #expect(try settings.address().ignoredOptions == ["typo", "an option after the password"])
    }

    @Test(arguments: [
        "jdbc:mysql://db/x?password=hunter2", "jdbc:postgresql://me:hunter2@db:5432/x",
        "jdbc:postgresql://db/x;password=hunter2", "jdbc:postgresql://a,b/x?password=hunter2",
        "jdbc:postgresql://db/x?sslmode=hunter2", "jdbc:postgresql://db/x?user=me?password=hunter2",
    ])
    func errorsOmitThePassword(url: String) throws {
        let polling = try PollingSettings(
            config: ["connection.url": url, "mode": "bulk", "topic.prefix": "p"])
        for errors in [
            JDBCSinkSettings.check(try sink("", ["connection.url": url])),
            PollingSettings.check(polling),
        ] {
            #expect(errors.count == 1 && !errors.contains { $0.error.contains("hunter2") })
        }
    }

    @Test(arguments: [
        ("timestamp.fields.list", "at"), ("topics.to.tables.mapping", "a:b"),
        ("table.name.normalize", "true"), ("jdbc.credentials.provider.class", "a.B"),
        ("db.timezone", "Mars"), ("date.timezone", "Mars"), ("quote.sql.identifiers", "often"),
    ])
    func rejectsSinkKey(key: String, value: String) throws {
        #expect(JDBCSinkSettings.check(try sink("", [key: value])).map(\.key) == [key])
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
