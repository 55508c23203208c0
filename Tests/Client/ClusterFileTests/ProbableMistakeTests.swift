import Testing

@testable import ClusterFile

private func acl(
    principal: String = "User:a", _ resource: String = "topic", name: String = "t",
    _ more: String = ""
) -> String {
    "acls: [{principal: '\(principal)', resource: \(resource), name: '\(name)', "
        + "operations: [read, describe]\(more)}]"
}

private func quota(_ entity: String) -> String { "quotas: [{\(entity), configs: {a: 1}}]" }

private func user(_ name: String) -> String { "users: [{name: '\(name)', password: '${env:A}'}]" }

@Suite struct ProbableMistakeTests {
    @Test(arguments: [
        (user("${env:APP}"), "is not resolved"), (user("User:a"), "Write a."),
        (user("a "), "whitespace"),
        (acl(principal: "User:${env:APP}"), "is not resolved"),
        (acl("group", name: "${env:APP}"), "is not resolved"),
        (acl(principal: "user:intern"), "Write User:intern."),
        (acl(principal: "User: a"), "Write User:a."),
        (acl(principal: "User:"), "has no name"), (acl(principal: "User:User:a"), "Write User:a."),
        (acl(principal: "User:app-*"), "not a wildcard"),
        (acl(principal: "User:a,User:b"), "not a list"),
        (acl(name: "orders*"), "'name: orders' and 'pattern: prefixed'"),
        (acl("group", name: "app-*", ", pattern: prefixed"), "'name: app-'"),
        (acl(name: "*", ", pattern: prefixed"), "Remove 'pattern'"),
        (acl(name: "a,b"), "No topic can"),
        (acl("topic", ", host: db.example.com"), "Write an IP address"),
        (quota("user: default"), "Write 'user: <default>'"),
        (quota("clientId: '*'"), "'clientId: <default>'"),
        (quota("user: 'User:a'"), "Write a."), (quota("clientId: app*"), "not a wildcard"),
        (quota("clientId: '${env:A}'"), "is not resolved"),
    ])
    func isRejectedUnlessItExistsOrIsExported(yaml: String, remedy: String) throws {
        let problems = try plan(ClusterSpec(), yaml).problems
        #expect(problems.count == 1 && problems[0].message.contains(remedy), "\(problems)")
        var current = try spec(yaml)
        for index in current.credentials.indices { current.credentials[index].iterations = 4096 }
        let existing = try plan(current, yaml)
        #expect(existing.problems.isEmpty && existing.warnings.count { $0.contains(remedy) } == 1)
        let copy = try plan(ClusterSpec(), current.yaml)
        #expect(copy.problems.isEmpty && copy.warnings.isEmpty && !copy.changes.isEmpty)
    }

    @Test(arguments: [
        acl(principal: "User:*", name: "*"), acl(principal: "User:CN=*.example.com,O=a b"),
        acl("group", name: "audit:eu west", ", host: 10.1.0.0/16"), acl("topic", ", host: '::1'"),
        quota("user: <default>, clientId: default-app"), user("bob@example.com"),
    ])
    func ordinaryNamesPass(yaml: String) throws {
        let plan = try plan(ClusterSpec(), yaml)
        #expect(plan.problems.isEmpty && plan.warnings.isEmpty)
    }

    @Test(arguments: [acl(principal: "Group:a"), "brokers: [{id: 1, configs: {retention.ms: 1}}]"])
    func namesThatOnlyAPlugInKnowsGetAWarning(yaml: String) throws {
        let plan = try plan(ClusterSpec(), yaml)
        #expect(plan.problems.isEmpty && plan.warnings.count == 1)
    }
}
