import BlockingAdmin
import KafkaConfig
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// The connection, the requests and the output of one command.
struct LinkSession {
    let cluster: AdminSession
    let options: ParsedOptions
    /// Empty for `list`.
    let name: String
    private let console: Console
    private let pattern: TopicPattern?
    private let deadline: Deadline

    /// The number of topics in one command, whose names and items must fit into a config value.
    private static let maxTopics = 80
    private static let pollMs = 200
    /// The minimum interval between two lines about the progress, in ms.
    private static let progressMs = 2000

    init(_ invocation: Invocation, _ console: Console) throws {
        options = invocation.options
        self.console = console
        name = invocation.verb == "list" ? "" : try options.required("--name")
        pattern = try options.value("--topics").map(TopicPattern.init)
        deadline = Deadline(milliseconds: try options.integer("--timeout-ms", 0...1 << 40) ?? 0)
        cluster = try AdminSession(options, id: LinksTool.name)
    }

    // MARK: Output

    /// Prints the paragraphs of a command's result, or with `--json` its document.
    func show(_ json: JSONValue, _ paragraphs: [String]) {
        let text = paragraphs.filter { !$0.isEmpty }.map(\.trimmed).joined(separator: "\n\n")
        console.print(options.has("--json") ? "\(json)" : text)
    }

    /// Prints the paragraphs of a command's result, or with `--json` the link.
    func show(_ link: LinkOverview, _ paragraphs: [String]) {
        show(link.json(withPartitions: true), paragraphs)
    }

    /// Writes to standard error.
    func warn(_ text: String) { console.error(text.trimmed) }

    /// Returns a command line for this link and cluster.
    func command(_ verb: String, withTopics: Bool = false) -> String {
        let names = (withTopics ? ["--topics"] : []) + ClientOptions.specs.map(\.name)
        let words = names.flatMap { option in options.value(option).map { [option, $0] } ?? [] }
        return "martlet link \(verb) "
            + (["--name", name] + words).map(Formatting.quoted).joined(separator: " ")
    }

    // MARK: Requests

    /// Returns the link; `nil` if it does not exist.
    func find() throws -> LinkOverview? {
        try retrying { try cluster.call { [name] in try await $0.links(named: name).first } }
    }

    /// Returns the link with the topics that `--topics` selects.
    ///
    /// - Throws: `Failure` if the link does not exist, or if `--topics` selects nothing.
    func selection() throws -> LinkOverview {
        let link = select(from: try existing())
        if let text = options.value("--topics"), link.topics.isEmpty {
            throw Failure(
                "No topic of link \(name) matches '\(text)'.",
                remedy: "List them with \(command("describe"))")
        }
        return link
    }

    /// Returns the link with all of its topics.
    func existing() throws -> LinkOverview {
        guard let link = try find() else {
            throw Failure(
                "Link \(name) does not exist in this cluster.",
                remedy: "--bootstrap-server must name the cluster that receives the records.")
        }
        return link
    }

    /// Returns the link without the topics that `--topics` omits.
    func select(from link: LinkOverview) -> LinkOverview {
        var link = link
        link.topics.removeAll { pattern?.matches($0.name) == false }
        return link
    }

    /// Returns whether `--topics` is given, and selects a name.
    func names(_ topic: String) -> Bool { pattern?.matches(topic) == true }

    /// Sets or deletes settings, and runs a command, in one atomic change.
    func send(_ values: [String: String?], _ command: LinkCommand? = nil) throws {
        var changes: [String: ConfigChange] = [:]
        for (key, value) in values {
            changes[LinkConfigs.name(of: key, in: name)] = value.map { .set($0) } ?? .delete
        }
        changes[LinkConfigs.name(of: LinkCommand.key, in: name)] = command.map { .set($0.json) }
        let resource = ConfigResource(.broker, "")
        try retrying {
            try cluster.call { [changes] admin in
                for result in try await admin.alterConfigs([resource: changes]).values {
                    try result.get()
                }
            }
        }
    }

    /// Runs a command for the selected topics, or without `--topics` for the whole link.
    func send(_ action: LinkCommand.Action, to link: LinkOverview, accepted: [LinkItem] = []) throws
    {
        guard pattern != nil else { return try send([:], LinkCommand(action, accepted: accepted)) }
        for names in link.topics.map(\.name).batches(of: Self.maxTopics) {
            try send([:], LinkCommand(action, topics: names, accepted: accepted))
        }
    }

    /// Every request can be repeated, so a node's failure only delays the command.
    private func retrying<Value>(_ request: () throws -> Value) throws -> Value {
        var limit: Deadline?
        while true {
            do { return try request() } catch let error as ClientError where error.isTransient {
                // A wrong address must not take the whole timeout to show.
                limit = limit ?? Deadline(milliseconds: 10_000)
                if deadline.hasPassed || limit?.hasPassed == true { throw error }
                Clocks.pause(milliseconds: Self.pollMs)
            }
        }
    }

    /// Polls the link until `obstacle` returns `nil`, and prints each new obstacle.
    ///
    /// - Parameter remedy: the advice for a timeout or a lost connection.
    func wait(
        remedy: (LinkOverview?) -> String = { _ in
            "The brokers continue. Repeat the command to wait for them."
        },
        _ obstacle: (LinkOverview) throws -> String?
    ) throws -> LinkOverview {
        var shown = ""
        var quiet = Deadline(milliseconds: Self.progressMs)
        while true {
            let start = Clocks.monotonic
            let found: LinkOverview?
            do { found = try find() } catch { throw Failure(error.cause, remedy: remedy(nil)) }
            var reason = "A broker does not know the link."
            if let link = found {
                let unread = "DESCRIBE_CONFIGS is missing for some of the link's topics."
                let isPartial = link.unreadTopics > 0 && pattern == nil
                guard let next = try obstacle(link) ?? (isPartial ? unread : nil) else {
                    return link
                }
                reason = next
            }
            if deadline.hasPassed { throw Failure("Timed out. \(reason)", remedy: remedy(found)) }
            if reason != shown, quiet.hasPassed {
                warn("Waiting. \(reason)")
                shown = reason
                quiet = Deadline(milliseconds: Self.progressMs)
            }
            // The queries of a large cluster take long, and must not keep its brokers busy.
            Clocks.pause(milliseconds: max(Self.pollMs, min(5000, Int(Clocks.monotonic - start))))
        }
    }
}

extension LinkOverview {
    /// Returns the reason why a topic has not left its phase.
    func obstacle(of topic: Topic) -> String {
        let causes: [LinkFinding.Kind] = [
            .clusterChanged, .incompatible, .denied, .unavailable, .waiting,
        ]
        // A failover and the end of a promotion do not need the source.
        let needsSource = topic.state.phase.copies || topic.state.phase == .aligning
        let cause = (needsSource ? causes : [.waiting]).lazy
            .compactMap { kind in findings.first { $0.kind == kind && $0.item == nil } }.first
        let silent = topic.partitions.firstIndex { $0 == nil }
            .map { "Partition \($0) has no leader that reports its progress." }
        let held = unaccepted.first.map { "\($0.itemName): \($0.message)" }
        let reason = (topic.state.phase.awaitsSource ? held : nil) ?? cause?.description ?? silent
        let detail = isPaused && needsSource ? "The link is paused." : reason
        return "Topic \(topic.name) is \(topic.state.phase.rawValue). \(detail ?? "")".trimmed
    }
}
