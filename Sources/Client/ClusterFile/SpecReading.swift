import KafkaConfig
import KafkaSecurity
import KafkaText

extension ClusterSpec {
    /// Returns the value of a reference such as `${env:NAME}`, or throws if it has none.
    package typealias Resolver = (_ reference: String) throws(ConfigError) -> String

    /// Parses files, resolves their references, and joins their items.
    ///
    /// - Throws: the first fault.
    package init(
        files: [(name: String, yaml: String)], resolve: @escaping Resolver
    ) throws(ClusterFileError) {
        var reader = SpecReader(resolve: resolve)
        for (name, yaml) in files {
            reader.file = name
            do throws(ClusterFileError) { try reader.read(try YAMLValue.parse(yaml)) } catch {
                throw .init(reader.place(error.place.line), error.message)
            }
        }
        self = reader.spec
    }
}

private struct SpecReader {
    let resolve: ClusterSpec.Resolver
    var file = ""
    var spec = ClusterSpec()
    /// The place of each item so far, by its description.
    var places = UTF8Dictionary<Place>()
    var acls: Set<ACL> = []

    func place(_ line: Int) -> Place { Place(file: file, line: line) }

    mutating func read(_ document: YAMLValue) throws(ClusterFileError) {
        let sections = ClusterSpec.Section.allCases
        // As in Compose files, keys that start with `x-` are a place for anchors.
        let members = try document.members("The file").filter { !$0.key.hasPrefix("x-") }
        let root = try YAMLFields(
            YAMLValue(content: .map(members), line: document.line), "The file",
            sections.map(\.rawValue) + ["clusterId"])
        if let value = root["clusterId"] {
            let id = try root.name("clusterId")
            if let other = spec.cluster, other.id != id {
                throw .init(
                    value.line,
                    "'clusterId' is \(id), but \(other.id) in \(other.place). Pass only the files "
                        + "of one cluster.")
            }
            spec.cluster = (id, place(value.line))
        }
        guard sections.contains(where: { root[$0.rawValue] != nil }) else {
            throw .init(1, "The file is empty. Add topics, brokers, users, acls or quotas.")
        }
        for section in sections {
            guard let value = root[section.rawValue] else { continue }
            guard case .list(let items) = value.content else {
                throw .init(
                    value.line,
                    "'\(section)' must be a list. Start each item with '- ', or write [] for none.")
            }
            if spec.sections[section] == nil { spec.sections[section] = place(value.line) }
            for item in items { try read(item, of: section) }
        }
    }

    private mutating func read(
        _ item: YAMLValue, of section: ClusterSpec.Section
    ) throws(ClusterFileError) {
        switch section {
        case .topics: try topic(item)
        case .brokers: try broker(item)
        case .users: try user(item)
        case .acls: try acl(item)
        case .quotas: try quota(item)
        }
    }

    private mutating func topic(_ item: YAMLValue) throws(ClusterFileError) {
        let fields = try YAMLFields(
            item, "A topic", ["name", "partitions", "replicationFactor", "configs"])
        var topic = try resource(.topic(try fields.name("name")), fields)
        topic.partitions = try fields["partitions"]?.integer("'partitions'", 1...Int32.max)
        topic.replicationFactor = try fields["replicationFactor"]?
            .integer("'replicationFactor'", 1...Int16.max)
        spec.resources.append(topic)
    }

    private mutating func broker(_ item: YAMLValue) throws(ClusterFileError) {
        let fields = try YAMLFields(item, "A broker", ["id", "configs"])
        var id: Int32?
        if try fields.name("id") != "default" {
            id = try fields.required("id").integer("'id', unless it is 'default',", 0...Int32.max)
        }
        spec.resources.append(try resource(.broker(id), fields))
    }

    private mutating func quota(_ item: YAMLValue) throws(ClusterFileError) {
        let types = ClusterSpec.entityTypes
        let fields = try YAMLFields(item, "A quota", types.map(\.key) + ["configs", "verbatim"])
        var entity: [String: UTF8Key?] = [:]
        for (key, type) in types where fields[key] != nil {
            let name = try fields.name(key)
            entity.updateValue(
                name == ClusterSpec.defaultEntity ? nil : UTF8Key(name), forKey: type)
        }
        guard !entity.isEmpty, entity.count == 1 || fields["ip"] == nil else {
            throw .init(item.line, "A quota needs 'user', 'clientId', both of them, or only 'ip'.")
        }
        let quota = try resource(.quota(entity), fields)
        for (key, setting) in quota.configs.sorted(by: { $0.key < $1.key }) {
            let text = setting.value ?? ""
            guard let number = Double(text), number.isFinite, number > 0,
                !text.lowercased().contains("x")
            else {
                throw .init(setting.place, "'\(key)' must be a positive number without a unit.")
            }
        }
        try noteVerbatim("\(quota.owner)", fields)
        spec.resources.append(quota)
    }

    private mutating func resource(
        _ owner: ClusterSpec.Owner, _ fields: YAMLFields
    ) throws(ClusterFileError) -> ClusterSpec.Resource {
        try checkUnique("\(owner)", fields.line)
        var resource = ClusterSpec.Resource(owner, place: place(fields.line))
        for (key, line, value) in try fields["configs"]?.members("'configs'") ?? [] {
            guard !ClusterSpec.isManaged(key) else {
                throw .init(line, "Martlet manages the config '\(key)' itself. Remove it.")
            }
            guard key.yaml.utf8.count <= 1_000 else {
                throw .init(line, "A config's name exceeds the limit of 1000 bytes. Correct it.")
            }
            var parts: [String] = []
            if case .list(let values) = value.content {
                for value in values { parts.append(try value.text("An element of '\(key)'")) }
            } else {
                parts = [try value.text("'\(key)'")]
            }
            var text = parts.joined(separator: ",")
            // Helm and other readers of YAML 1.1 rewrite an unquoted `on` or `off` as a boolean.
            if key == ConfigKey.martletBalance.name, let isOn = Bool(text) {
                text = isOn ? "on" : "off"
            }
            var setting = try setting(text, line, of: "\(owner) \(key)")
            if owner.definition(key)?.isSensitive == true { setting.isSecret = true }
            resource.configs[key] = setting
        }
        return resource
    }

    private mutating func user(_ item: YAMLValue) throws(ClusterFileError) {
        let fields = try YAMLFields(
            item, "A user", ["name", "password", "mechanisms", "iterations", "verbatim"])
        let name = try fields.name("name")
        var mechanisms: [ClusterSpec.Mechanism] = []
        for value in try fields["mechanisms"]?.oneOrMore("'mechanisms'") ?? [] {
            mechanisms.append(try value.choice("A mechanism", \.rawValue))
        }
        let iterations: Int32? = try fields["iterations"]?.integer("'iterations'", 4096...16384)
        var password: ClusterSpec.Setting?
        if let value = fields["password"] { password = try self.password(value, of: name) }
        for mechanism in mechanisms.isEmpty ? ClusterSpec.Mechanism.allCases : mechanisms {
            var credential = ClusterSpec.Credential(.init(name, mechanism), iterations: iterations)
            credential.password = password
            credential.place = place(item.line)
            credential.hasDefaultMechanism = mechanisms.isEmpty
            try noteVerbatim("\(credential.account)", fields)
            try checkUnique("\(credential.account)", item.line)
            spec.credentials.append(credential)
        }
    }

    private func password(
        _ value: YAMLValue, of user: String
    ) throws(ClusterFileError) -> ClusterSpec.Setting {
        let password = try setting(try value.text("'password'"), value.line, of: "password \(user)")
        guard password.missing == nil else { return password }
        guard password.isSecret else {
            throw .init(
                value.line,
                "A password must be a reference, such as ${env:NAME} or ${file:PATH:KEY}.")
        }
        guard let last = password.value?.utf8.last, last != 10, last != 13 else {
            throw .init(
                value.line, "The password is empty or ends with a line break. Correct its source.")
        }
        return password
    }

    private mutating func acl(_ item: YAMLValue) throws(ClusterFileError) {
        let fields = try YAMLFields(
            item, "An ACL",
            [
                "principal", "resource", "name", "pattern", "operations", "host", "permission",
                "verbatim",
            ])
        let principal = try fields.name("principal")
        guard principal.utf8.contains(UInt8(ascii: ":")) else {
            throw .init(
                try fields.required("principal").line,
                "The principal '\(principal)' has no type. Write User:\(principal).")
        }
        let resource: ACLResource = try fields.required("resource").choice("'resource'", \.name)
        let isUnnamed = resource == .cluster && fields["name"] == nil
        let name = isUnnamed ? ACLResource.clusterName : try fields.name("name")
        guard resource != .cluster || name == ACLResource.clusterName else {
            throw .init(item.line, "The cluster's name is always kafka-cluster. Remove 'name'.")
        }
        let pattern: ACLPattern? = try fields["pattern"]?.choice("'pattern'", \.name)
        let permission: ACLPermission? = try fields["permission"]?.choice("'permission'", \.name)
        let host = fields["host"] == nil ? ACL.wildcard : try fields.name("host")
        for value in try fields.required("operations").oneOrMore("'operations'") {
            let acl = ACL(
                permission ?? .allow, principal, try value.choice("An operation", \.name), resource,
                name, pattern ?? .literal, host: host)
            try noteVerbatim(acl.summary, fields)
            if acls.insert(acl).inserted { spec.acls.append((acl, place(item.line))) }
        }
    }

    private mutating func noteVerbatim(
        _ item: String, _ fields: YAMLFields
    ) throws(ClusterFileError) {
        if try fields["verbatim"]?.flag("'verbatim'") == true { spec.verbatim.insert(item) }
    }

    /// Resolves a value. The reference that an export writes for the secret `subject` may lack one.
    private func setting(
        _ text: String, _ line: Int, of subject: String
    ) throws(ClusterFileError) -> ClusterSpec.Setting {
        do throws(ClusterFileError) { return try resolved(text, line) } catch {
            guard ExportedSecret.isReference(text, to: subject) else { throw error }
            var setting = ClusterSpec.Setting(nil, isSecret: true, place: place(line))
            setting.missing = .init(place(line), error.message)
            return setting
        }
    }

    /// Replaces each `${…}` by its value, which makes the setting a secret, and `$${` by `${`.
    private func resolved(_ text: String, _ line: Int) throws(ClusterFileError)
        -> ClusterSpec.Setting
    {
        var result = [UInt8]()
        var rest = Array(text.utf8)[...]
        var isSecret = false
        while let byte = rest.first {
            if rest.starts(with: "$${".utf8) {
                result += "${".utf8
                rest = rest.dropFirst(3)
            } else if rest.starts(with: "${".utf8) {
                guard let end = rest.firstIndex(of: UInt8(ascii: "}")) else {
                    throw .init(line, "A reference has no closing '}'. Write $${ for a literal ${.")
                }
                do throws(ConfigError) {
                    result += try resolve(String(decoding: rest[...end], as: UTF8.self)).utf8
                } catch { throw .init(line, "\(error)") }
                rest = rest[(end + 1)...]
                isSecret = true
            } else {
                result.append(byte)
                rest = rest.dropFirst()
            }
        }
        return .init(
            String(decoding: result, as: UTF8.self), isSecret: isSecret, place: place(line))
    }

    private mutating func checkUnique(_ item: String, _ line: Int) throws(ClusterFileError) {
        guard let first = places.updateValue(place(line), forKey: item) else { return }
        let other = first.file == file ? "line \(first.line)" : "\(first)"
        throw .init(line, "The \(item) is already listed in \(other). Merge the two.")
    }
}

extension ClusterSpec.Owner {
    /// Returns the definition of one of the owner's configs, if Martlet has one.
    func definition(_ key: String) -> ConfigDefinition? {
        switch self {
        case .topic: TopicConfigs.definition(key)
        case .broker: BrokerConfigs.definition(BrokerConfigs.listenerBaseName(key) ?? key)
        case .quota: nil
        }
    }
}
