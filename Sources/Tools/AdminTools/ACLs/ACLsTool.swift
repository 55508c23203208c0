import KafkaText
import MartletClient
import ToolSupport

/// `martlet acls`, `kafka-acls.sh`: manages ACLs.
enum ACLsTool: Tool {
    static let name = "acls"
    static let kafkaNames = ["kafka-acls"]
    static let summary = "List, add and remove access control lists (ACLs)."
    static let options: [OptionSpec] =
        [.bootstrapServer, .bootstrapController, .commandConfig] + ACLOptions.specs + [.json]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(of: ["--add", "--remove", "--list"], "Command")
        let wanted = try ACLOptions(options, action: action)
        let cluster = try AdminSession(options, id: "acls-tool")
        defer { cluster.close() }
        do {
            switch action {
            case "--add": try add(wanted, cluster, console)
            case "--remove":
                try remove(wanted, isConfirmed: options.has("--force"), cluster, console)
            default: try list(wanted, asJSON: options.has("--json"), cluster, console)
            }
        } catch {
            throw Failure("Error while executing ACL command: \(error.cause)")
        }
        return 0
    }

    // MARK: Add

    private static func add(
        _ wanted: ACLOptions, _ cluster: AdminSession, _ console: Console
    ) throws {
        for (resource, rules) in wanted.rules {
            let known = Set(try cluster.call { try await $0.describeACLs(resource) })
            for rule in rules where known.contains(rule) {
                console.print(
                    "Acl (pattern=\(rule.resourceText), entry=\(rule.entryText)) already exists.")
            }
            let new = rules.filter { !known.contains($0) }
            guard !new.isEmpty else { continue }
            console.print("Adding ACLs for resource `\(resource.resourceText)`: ")
            console.print(" " + new.map { "\t\($0.entryText)" }.joined(separator: "\n") + "\n")
            for result in try cluster.call({ try await $0.createACLs(new) }) { try result.get() }
        }
    }

    // MARK: Remove

    private static func remove(
        _ wanted: ACLOptions, isConfirmed: Bool, _ cluster: AdminSession, _ console: Console
    ) throws {
        var input = InputLines(descriptor: console.input)
        for (resource, rules) in wanted.rules {
            let question =
                rules.isEmpty
                ? "Are you sure you want to delete all ACLs for resource filter "
                    + "`\(resource.filterText)`? (y/n)"
                : "Are you sure you want to remove ACLs: \n "
                    + rules.map { "\t\($0.entryText)" }.joined(separator: "\n")
                    + "\n from resource filter `\(resource.filterText)`? (y/n)"
            guard try isConfirmed || confirms(question, &input, console) else { continue }
            let filters = rules.isEmpty ? [resource] : rules
            for result in try cluster.call({ try await $0.deleteACLs(filters) }) {
                _ = try result.get()
            }
        }
    }

    private static func confirms(
        _ question: String, _ input: inout InputLines, _ console: Console
    ) throws -> Bool {
        console.print(question)
        console.flush()
        guard case .line(let bytes) = try input.next(milliseconds: -1) else {
            throw Failure(
                "Standard input ended before the removal was confirmed.",
                remedy: "Add --force to remove ACLs without confirmation.")
        }
        return String(decoding: bytes, as: UTF8.self).lowercased() == "y"
    }

    // MARK: List

    /// An ACL with its strings, which are too costly to format for each comparison.
    private struct Listed {
        let rule: AccessRule
        let resource: UTF8Key
        let entry: UTF8Key

        init(_ rule: AccessRule) {
            self.rule = rule
            resource = UTF8Key(rule.resourceText)
            entry = UTF8Key(rule.entryText)
        }
    }

    private static func list(
        _ wanted: ACLOptions, asJSON: Bool, _ cluster: AdminSession, _ console: Console
    ) throws {
        var found: Set<AccessRule> = []
        for filter in wanted.resources.isEmpty ? [AccessRule(pattern: nil)] : wanted.resources {
            found.formUnion(try cluster.call { try await $0.describeACLs(filter) })
        }
        let sorted = found.map(Listed.init).sorted {
            ($0.resource, $0.entry) < ($1.resource, $1.entry)
        }
        if asJSON {
            let shown = sorted.map(\.rule).filter {
                wanted.principals.isEmpty || wanted.principals.containsBytes(of: $0.principal ?? "")
            }
            return console.print(JSONValue.array(shown.map(\.json)).description)
        }
        guard !wanted.principals.isEmpty else { return show(sorted, console) }
        for principal in wanted.principals {
            console.print("ACLs for principal `\(principal)`")
            show(sorted.filter { $0.rule.principal.hasSameBytes(as: principal) }, console)
        }
    }

    private static func show(_ rules: [Listed], _ console: Console) {
        for (index, rule) in rules.enumerated() {
            if index == 0 || rules[index - 1].resource != rule.resource {
                console.print("Current ACLs for resource `\(rule.resource.string)`:")
            }
            console.print("\t\(rule.entry.string)")
            if index == rules.count - 1 || rules[index + 1].resource != rule.resource {
                console.print()
            }
        }
    }
}
