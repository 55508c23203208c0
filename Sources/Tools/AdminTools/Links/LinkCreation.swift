import BlockingAdmin
import KafkaConfig
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// The commands that create, show, change and delete links.
extension LinkSession {
    func list() throws {
        let links = try cluster.call { try await $0.links() }
        show(
            ["links": .array(links.map { $0.json(withPartitions: false) })],
            [links.isEmpty ? "This cluster has no links." : LinkText.table(of: links)])
    }

    func describe() throws -> Int32 {
        let link = try selection()
        let text = LinkText(link)
        show(
            link,
            [text.head, options.has("--partitions") ? text.partitions : text.topics]
                + [text.findings] + text.promotion + text.verdict + text.setAside
                + [text.settings])
        return link.needsOperator ? 1 : 0
    }

    func create(isReverse: Bool) throws {
        var values = try options.linkSettings()
        if values["bootstrap.servers"] == nil {
            _ = try options.required("--source-bootstrap-server")
        }
        if isReverse { values["reverse"] = "true" }
        try LinkSettings.check(name, values)
        try options.forbid("--dry-run", with: ["--force"])
        let before = try find()
        if let before {
            try checkRepeated(before, values)
            values.merge(before.values) { $1 }
        }
        if options.has("--dry-run") {
            let findings = try dryRun(values)
            show(["findings": .array(findings.map(\.json))], LinkText.dryRun(findings))
            if before == nil { try Self.check(findings, values, "The link would not work.") }
            return
        }
        var notes: [LinkFinding] = []
        var effects: [String] = []
        if before == nil {
            if !options.has("--force") {
                let findings = try dryRun(values)
                try Self.check(findings, values, "Link \(name) was not created.")
                notes = findings.filter { $0.kind == .user || $0.kind == .omitted }
                effects = findings.filter { $0.kind == .selected && $0.subject.isEmpty }
                    .map(\.message)
            }
            try send(values, LinkCommand(.create))
        }
        var link = try wait { options.has("--force") ? nil : $0.obstacleToCopying }
        // The command has waited for these.
        link.findings.removeAll { $0.kind == .waiting }
        let text = LinkText(link, adding: notes + link.openItems.listed)
        let outcome = before == nil ? "Created link \(name)." : "Link \(name) already exists."
        let next = "The topics are read-only until they are promoted. Follow the copy with:\n  "
        show(
            link,
            [outcome, text.topics, text.findings] + effects + (isReverse ? text.alignment : [])
                + [next + command("describe")])
    }

    /// Throws unless `create` is being repeated.
    private func checkRepeated(_ link: LinkOverview, _ values: [String: String]) throws {
        guard link.values["mode"] == nil else {
            throw Failure(
                "Link \(name) exists, and is \(link.condition).",
                remedy: "Choose another name, or delete it with \(command("delete"))")
        }
        guard let key = values.keys.sorted().first(where: { link.values[$0] != values[$0] }) else {
            return
        }
        throw Failure(
            "Link \(name) exists with \(key)=\(link.values[key] ?? "(default)").",
            remedy: "Choose another name, or change it with martlet link alter.")
    }

    /// Returns the findings of one broker, and the failures of the others to reach the source.
    func dryRun(_ values: [String: String]) throws -> [LinkFinding] {
        let probe = values.merging(["topics": "", "groups": "", "acls": "none", "schemas": "false"])
        {
            $1
        }
        let reports = try cluster.call { [name] admin in
            let brokers = try await admin.describeCluster().nodes.map(\.id).sorted()
            return try await brokers.concurrentMap { broker throws(ClientError) in
                let isFirst = broker == brokers.first
                return try await admin.dryRun(ofLink: name, isFirst ? values : probe, at: broker)
                    .filter { isFirst || $0.kind == .unavailable && $0.subject.isEmpty }
                    .map { (broker: broker.rawValue, finding: $0) }
            }
        }.flatMap { $0 }
        // A reader must see every topic and user, so only the brokers' failures are merged.
        return reports.map(\.finding).filter { !$0.subject.isEmpty }
            + LinkFinding.merged(reports.filter(\.finding.subject.isEmpty))
    }

    /// Returns the findings of one broker, among them its failure to reach the source.
    func examine(_ values: [String: String]) throws -> [LinkFinding] {
        do {
            return try cluster.call { [name] admin in
                let broker = try await admin.describeCluster().nodes.map(\.id).min()
                guard let broker else { return [] }
                return try await admin.dryRun(ofLink: name, values, at: broker)
            }
        } catch let error as ClientError where error.isTransient {
            return [LinkFinding(.unavailable, "", "The source was not examined: \(error.cause)")]
        }
    }

    /// Throws if a broker cannot reach the source, or if the link would copy no topic.
    private static func check(
        _ findings: [LinkFinding], _ values: [String: String], _ outcome: String
    ) throws {
        let failures = findings.filter {
            $0.kind == .unavailable || $0.kind == .incompatible && $0.item == nil
        }
        let denied = Set(findings.filter { $0.kind == .denied }.map(\.subject))
        // Schemas are copied by default, and must not hide a mistake in the pattern.
        let hasTopics = findings.contains {
            $0.kind == .selected && !$0.subject.isEmpty && !denied.contains($0.subject)
                && ($0.subject != "_schemas" || values["topics"] == $0.subject)
        }
        guard !failures.isEmpty || !hasTopics else { return }
        let causes =
            failures.isEmpty
            ? findings.filter { $0.kind != .selected && $0.kind != .user } : failures
        let lines =
            [outcome + (failures.isEmpty ? " No topic can be copied." : "")]
            + causes.prefix(10).map { "  \($0)" }
        throw Failure(
            lines.joined(separator: "\n")
                + "\nCorrect that, or add --force to store the link anyway.")
    }

    func alter() throws {
        var changes: [String: String?] = try options.linkSettings()
        for key in options.values("--delete-config") {
            guard changes.updateValue(nil, forKey: key) == nil else {
                throw Failure.usage("\(key) is given more than once.")
            }
        }
        guard !changes.isEmpty else { throw Failure.usage("Specify the settings to change.") }
        let link = try store(changes)
        show(link, ["Changed link \(name).", LinkText(link).settings])
    }

    func setPaused(_ isPaused: Bool) throws {
        let link = try store(["paused": isPaused ? "true" : nil])
        let warning =
            "The source's retention continues, and may delete records that are not copied."
        show(link, [isPaused ? "Paused link \(name). \(warning)" : "Resumed link \(name)."])
    }

    private func store(_ changes: [String: String?]) throws -> LinkOverview {
        var values = try existing().values
        // A later version may have stored a key that only a deletion can correct.
        for (key, value) in changes.sorted(by: { $0.key < $1.key }) {
            guard LinkConfigs.definition(key) != nil || value == nil && values[key] != nil else {
                throw Failure("A link has no setting \(key).")
            }
            values[key] = value
        }
        try LinkSettings.check(name, values)
        try send(changes)
        return try wait { link in
            changes.allSatisfy { link.values[$0.key] == $0.value }
                ? nil : "A broker does not have the new settings."
        }
    }

    func delete() throws {
        var link = try find()
        var unchecked = ""
        if var found = link, found.topics.allSatisfy({ $0.state.phase == .promoted }) {
            unchecked = try checkSource(of: &found)
            link = found
            guard found.overtakenTopics.isEmpty || options.has("--force") else {
                show(found, LinkText(found).verdict)
                throw Failure(
                    "Link \(name) was not deleted, because its source has records that this "
                        + "cluster lacks.",
                    remedy: "Recover them before the source is shut down, and then add --force.")
            }
        }
        // The broker that responded may not have known the link yet.
        try send([:], LinkCommand(.delete))
        let document = JSONValue.members([
            "name": .string(name), "existed": .boolean(link != nil), "verdict": link?.verdictJSON,
        ])
        guard let link else { return show(document, ["Link \(name) does not exist."]) }
        let text = LinkText(link)
        show(
            document,
            ["Deleted link \(name). Its topics remain.", unchecked] + text.loss + text.verdict
                + [text.items("Never copied", link.openItems)])
    }

    /// Adds the source's late records to the findings. Returns the reason why they are unknown.
    private func checkSource(of link: inout LinkOverview) throws -> String {
        guard !link.topics.isEmpty else { return "" }
        let prefix = "The source was not checked for records that arrived after the promotion"
        guard !link.isPaused else { return "\(prefix), because the link is paused." }
        let findings = try examine(link.values.merging(["mode": "failover"]) { $1 })
        let late = findings.filter { $0.kind == .sourceWritten }
        let failure = findings.first { $0.kind != .sourceWritten }
        let updated = Set(late.compactMap(\.item))
        link.findings = late + link.findings.filter { $0.item.map(updated.contains) != true }
        return failure.map { "\(prefix). \($0)" } ?? ""
    }
}

extension LinkOverview {
    /// The age of a copy from which a failed request is no longer a passing fault, in ms.
    private static let failingMs: Int64 = 5000

    /// The promoted topics whose source has late records. A failover has accepted that loss.
    var overtakenTopics: [String] {
        let forced = Set(failedOver.map(\.name))
        return lateWrites.map(\.subject).filter { !forced.contains($0) }
    }

    /// Whether the link does not do its work, or its source has late records.
    fileprivate var needsOperator: Bool {
        guard topics.allSatisfy(\.stopped.isEmpty), overtakenTopics.isEmpty else { return true }
        return condition == "failing"
            && (findings.contains(where: \.kind.isRejection)
                || topics.lagMs ?? .max >= Self.failingMs)
    }

    /// The reason why the link has not started to copy its topics.
    fileprivate var obstacleToCopying: String? {
        guard !isPaused else { return nil }
        if let topic = topics.first(where: {
            $0.state.phase == .aligning && $0.stopped.isEmpty || $0.reported.isEmpty
        }) {
            return obstacle(of: topic)
        }
        guard !isDiscovered else { return nil }
        return findings.first { $0.kind == .unavailable }?.description
            ?? "The link is creating its topics."
    }
}
