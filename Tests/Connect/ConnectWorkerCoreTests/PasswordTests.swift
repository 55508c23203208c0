import ConnectCore
import ConnectWorkerCore
import Testing

/// Tests which parts of a config are hidden, and that a displayed config can be submitted again.
@Suite struct PasswordTests {
    /// Each password is between `<` and `>`.
    @Test(arguments: [
        "https://user:<sesame>@host:8443/a?b=c@d", "redis://:<sesame>@host",
        "mongodb://u:<se@sa:me>@a:1,b:2/?replicaSet=rs", "amqp://u:<ab/cd+ef#g?h>@host/x",
        "http://a:<one>@h1,http://b:<two>@h2,http://h3:80", "postgres://me@srv:<12345>@srv/db",
        "https://${env:USER}:<sesame>@host", "https://u:<${env:A}literal>@host",
        "jdbc:postgresql://db/shop?user=app&password=<se;same>&sslpassword=<other>",
        "jdbc:mysql://db:3306/shop?Password=<sé same>", "jdbc:mysql://u:<sesame>@db/shop",
        "jdbc:mysql://address=(host=h)(password=<sesame>)/shop",
        "jdbc:mysql://(host=h,password1=<sesame>)/shop",
        "host=h password=<se;same> dbname=d", "password=<'se \\' same'> host=h",
        "u:<se@same>@tcp(h:3306)/db",
        "jdbc:sqlserver://db:1433;user=a@b;password=<{se;sa}}me}>;encrypt=true",
        "jdbc:db2://db:50000/shop:password=<se&same>;", "jdbc:databricks://h;UID=a;PWD=<sesame>",
        "jdbc:oracle:thin:app/<sesame>@//db:1521/x", "jdbc:oracle:thin:app/<\"se@same\">@db:1521:x",
        "Endpoint=sb://h/;SharedAccessKeyName=n;SharedAccessKey=<c2VzYW1l=>",
        "https://h/x?api_key=<sesame>&sig=<other>", "{\"url\": \"http://u:<sesame>@h\", \"a\": 1}",
    ])
    func passwordsInURLs(_ marked: String) {
        let parts = marked.split(omittingEmptySubsequences: false) { "<>".contains($0) }
        let config = ["url": parts.joined()]
        let expected = parts.enumerated().map { $0 % 2 == 0 ? $1 : "[hidden]" }.joined()
        #expect(Secrets.shown(config) == ["url": expected])
        #expect(Secrets.restored(["url": expected], from: config) == config)
        #expect(Secrets(config, resolved: config).hide("at \(parts.joined())") == "at \(expected)")
    }

    @Test(arguments: [
        "http://host:8080/a@b", "http://user@host", "http://[::1]:80/a@b", "http://h/a:b@c",
        "jdbc:sqlserver://db:1433;user=a@b", "jdbc:oracle:thin:@//db:1521/x", "a:1,b:2",
        "http://u:${file:/a/b:pw}@h", "http://h:${env:PORT}/?user=a@b&password=${env:PW}",
        "http://h?password=&passwordless=true", "select * from t where password=1", "://", "",
    ])
    func otherValuesAreShown(_ value: String) {
        #expect(Secrets.shown(["url": value]) == ["url": value])
    }

    @Test func messagesHideAPasswordInEachForm() {
        let config = ["a": "http://u:se%20same@h", "b": "jdbc:x://h;pwd={other}", "c": "x://u:p@h"]
        #expect(
            Secrets(config, resolved: config).hide("se same, other, x://u:p@h, p")
                == "[hidden], [hidden], x://u:[hidden]@h, p")
    }

    @Test func messagesHideThePartsOfAPasswordWithAComma() {
        let config = ["url": "http://u:sesame,other@h"]
        #expect(
            Secrets(config, resolved: config).hide("http://u:sesame/a, other@h")
                == "http://u:[hidden]/a, [hidden]@h")
    }

    @Test(arguments: ["u:sesame@h:9200", "http://a:1, u:sesame@h", "http://u:sesame?other@h"])
    func anIrregularURLIsHidden(_ url: String) {
        let config = ["connection.url": url, "principal": "User:me@REALM"]
        let shown = Secrets.shown(config)
        #expect(
            shown["connection.url"]?.contains("sesame") == false
                && shown["principal"] == "User:me@REALM")
        #expect(Secrets.restored(shown, from: config) == config)
        #expect(Secrets(config, resolved: config).hide("http://u:sesame") == "http://u:[hidden]")
    }

    @Test func messagesHideTheLiteralBesideAVariable() {
        let secrets = Secrets(["password": "sesame${env:A}"], resolved: ["password": "sesameother"])
        #expect(secrets.hide("sesame${env:A}, sesameother") == "[hidden]${env:A}, [hidden]")
    }

    @Test func anEditedURLKeepsThePasswordOfEachUser() {
        let old = ["url": "x://a:one@h1,x://b:two@h2"]
        let edited = ["url": "x://b:[hidden]@h3,x://a:new@h1,x://c:[hidden]@h4"]
        let restored = Secrets.restored(edited, from: old)
        #expect(restored == ["url": "x://b:two@h3,x://a:new@h1,x://c:[hidden]@h4"])
        let config = restored.merging(["password": "[hidden]", "mask": "[hidden]"]) { $1 }
        #expect(PasswordKeys().withPlaceholder(in: config) == ["password", "url"])
    }

    @Test func aPasswordThatOnlyResemblesAVariableIsHidden() {
        let config = ["a.password": "${a:b}text${a:c}", "b.password": "${abc}"]
        #expect(Secrets.shown(config).values.allSatisfy { $0 == "[hidden]" })
    }

    private func hidden(
        _ config: [String: String], connector: [PluginKey]? = nil,
        java: [String: PasswordKeys.JavaClass]? = nil
    ) -> Set<String> {
        let keys = PasswordKeys(
            config, worker: ["key.converter": "K"], connector: connector, catalog: .builtIn,
            java: java)
        return Set(keys.shown(config).filter { $0.value != config[$0.key] }.keys)
    }

    @Test func builtInDeclarationsDecide() {
        let keys = [PluginKey("pin", .password, default: nil, olderNames: ["code"], "")]
        let store = "producer.override.ssl.truststore.certificates"
        let config = ["connector.class": "C", "pin": "1", "code": "2", "host": "h", store: "3"]
        #expect(hidden(config, connector: keys) == ["pin", "code", store])
        #expect(hidden(config) == ["pin", "code", store, "host"])
    }

    @Test func theValuesOfAnUndescribedJavaPluginAreHidden() {
        let config = [
            "connector.class": "C", "name": "n", "topics": "t", "pin": "1", "host": "h",
            "key.converter.salt": "2", "transforms": "a", "transforms.a.type": "T",
            "transforms.a.pepper": "3", "transforms.a.field": "f", "transforms.old.type": "T",
            "transforms.old.pepper": "4",
        ]
        let passwords: Set = [
            "pin", "key.converter.salt", "transforms.a.pepper", "transforms.old.pepper",
        ]
        var java: [String: PasswordKeys.JavaClass] = [
            "C": .passwords(["pin"]), "K": .passwords(["salt"]), "T": .passwords(["pepper"]),
        ]
        #expect(hidden(config, java: java) == passwords)
        java["T"] = .absent
        #expect(hidden(config, java: java) == passwords.union(["transforms.a.field"]))
        // The Java original of a built-in connector may declare more passwords.
        #expect(
            hidden(config, connector: [], java: [:])
                == passwords.union(["transforms.a.field", "host"]))
    }

    @Test func aTaskConfigHidesCopiesOfAPassword() {
        let connector = ["password": "postgres", "user": "postgres"]
        let task = connector.merging(["dsn": "u/postgres", "task.class": "a.postgres.T"]) { $1 }
        #expect(
            PasswordKeys().shown(task: task, of: connector) == [
                "password": "[hidden]", "user": "postgres", "dsn": "u/[hidden]",
                "task.class": "a.postgres.T",
            ])
    }
}
