import KafkaSecurity
import KafkaText

extension ClusterSpec {
    /// The spec as a file, in a stable order, without the state that the cluster manages. Each
    /// secret becomes a reference to an environment variable.
    package var yaml: String {
        var writer = SpecWriter()
        var text = ""
        for section in Section.allCases where sections[section] != nil {
            let items: [[String]] =
                switch section {
                case .users: writer.users(credentials)
                case .acls: writer.acls(acls.map(\.acl))
                default: writer.resources(resources.filter { $0.owner.section == section })
                }
            text += "\(section):\(items.isEmpty ? " []" : "")\n"
            for item in items { text += "  - " + item.joined(separator: "\n    ") + "\n" }
        }
        return text
    }

    /// Returns a quota's value as it is written in a file.
    package static func text(ofQuota value: Double) -> String {
        Int64(exactly: value).map { String($0) } ?? String(value)
    }
}

/// The references that an export writes in place of secrets.
enum ExportedSecret {
    /// Returns the variable for a secret. The export appends numbers to one that is taken.
    static func variable(for subject: String) -> String {
        subject.uppercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
            .joined(separator: "_")
    }

    static func isReference(_ text: String, to subject: String) -> Bool {
        guard let rest = text.droppingBytePrefix("${env:" + variable(for: subject)) else {
            return false
        }
        return rest.last == "}" && rest.dropLast().allSatisfy { $0 == "_" || $0.isNumber }
    }
}

/// Formats items as their lines.
private struct SpecWriter {
    private static let verbatim = "verbatim: true"

    private var variables: Set<String> = []

    mutating func resources(_ resources: [ClusterSpec.Resource]) -> [[String]] {
        let named = resources.map { (name: UTF8Key("\($0.owner)"), resource: $0) }
        return named.sorted { $0.name < $1.name }.compactMap { name, resource in
            var lines = resource.owner.fields.map { "\($0.key): \($0.value)" }
            if let count = resource.partitions { lines.append("partitions: \(count)") }
            if let count = resource.replicationFactor {
                lines.append("replicationFactor: \(count)")
            }
            if resource.owner.probableMistake != nil { lines.append(Self.verbatim) }
            let configs = resource.configs.filter { !ClusterSpec.isState($0.key) }
            guard !configs.isEmpty else { return resource.owner.section == .topics ? lines : nil }
            lines.append("configs:")
            for (key, setting) in configs.sorted(by: { $0.key < $1.key }) {
                let value = setting.isSecret ? nil : setting.value?.withoutReferences.yaml
                lines.append("  \(key.yaml): \(value ?? reference("\(name) \(key)"))")
            }
            return lines
        }
    }

    mutating func users(_ credentials: [ClusterSpec.Credential]) -> [[String]] {
        var items: [[String]] = []
        for (user, own) in UTF8Dictionary(grouping: credentials, by: \.account.user).sortedByKey() {
            let password = reference("password \(user)")
            let counts = Dictionary(grouping: own) {
                $0.iterations ?? ClusterPlan.defaultIterations
            }
            for (count, same) in counts.sorted(by: { $0.key < $1.key }) {
                let names = same.map(\.account.mechanism.rawValue).sorted().joined(separator: ", ")
                var lines = [
                    "name: \(user.yaml)", "password: \(password)", "mechanisms: [\(names)]",
                    "iterations: \(count)",
                ]
                if same[0].account.probableMistake != nil { lines.append(Self.verbatim) }
                items.append(lines)
            }
        }
        return items
    }

    func acls(_ acls: [ACL]) -> [[String]] {
        let groups = UTF8Dictionary(grouping: acls) { acl in
            var lines = [
                "principal: \(acl.principal.yaml)", "resource: \(acl.resource.name.lowercased())",
                "name: \(acl.name.yaml)",
            ]
            if acl.pattern == .prefixed { lines.append("pattern: prefixed") }
            if acl.host != ACL.wildcard { lines.append("host: \(acl.host.yaml)") }
            if acl.permission == .deny { lines.append("permission: deny") }
            if acl.probableMistake != nil { lines.append(Self.verbatim) }
            return lines.joined(separator: "\n    ")
        }
        return groups.sortedByKey().map { lines, acls in
            let operations = acls.map { $0.operation.name.lowercased() }.sorted()
            return [lines, "operations: [\(operations.joined(separator: ", "))]"]
        }
    }

    /// Returns a reference to a new environment variable that is named after `subject`.
    private mutating func reference(_ subject: String) -> String {
        let base = ExportedSecret.variable(for: subject)
        var name = base
        while !variables.insert(name).inserted { name = "\(base)_\(variables.count)_\(name.count)" }
        return "${env:\(name)}"
    }
}

extension String {
    /// The string as a YAML scalar on one line, quoted if any reader could take it for another.
    var yaml: String {
        let scalars = unicodeScalars
        let isWord =
            scalars.first.map { $0.isASCII && ($0.properties.isAlphabetic || $0 == "_") } == true
            && scalars.last != ":"
            && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-:/,=".contains($0)) }
            && !["null", "true", "false", "yes", "no", "on", "off", "y", "n"].contains(lowercased())
        if isWord || Int64(self).map({ String($0) }) == self || self == "true" || self == "false" {
            return self
        }
        var text = "\""
        for scalar in scalars {
            let category = scalar.properties.generalCategory
            if !scalar.isAllowedInYAML
                || [.control, .format, .lineSeparator, .paragraphSeparator].contains(category)
            {
                let code = String(scalar.value, radix: 16)
                text += "\\U" + String(repeating: "0", count: 8 - code.count) + code
            } else {
                if scalar == "\"" || scalar == "\\" { text += "\\" }
                text.unicodeScalars.append(scalar)
            }
        }
        return text + "\""
    }

    /// The string with each `${` escaped.
    fileprivate var withoutReferences: String {
        String(decoding: Array(utf8).replacing("${".utf8, with: "$${".utf8), as: UTF8.self)
    }
}
