import ClusterLinks
import KafkaConfig
import KafkaProtocol
import NodeStatus

/// The status of links, and a dry run (ADR 66).
extension StatusRequest {
    /// The entries for `StatusKey.link`.
    var linkEntries: @Sendable (_ mayDescribe: (String) -> Bool) -> [StatusEntry] {
        let seesAll = permits(.clusterAction) || permits(.alter)
        return { [view = loop.view, arguments] mayDescribe in
            view.linkStatuses(link: arguments.first, topics: Array(arguments.dropFirst()))
                .flatMap { (seesAll ? $0 : Self.visible($0, mayDescribe)).entries }
        }
    }

    /// Omits what concerns topics that the requester may not describe.
    private static func visible(
        _ status: BrokerLinkStatus, _ mayDescribe: (String) -> Bool
    ) -> BrokerLinkStatus {
        var status = status
        status.partitions = status.partitions.filter { mayDescribe($0.partition.topic) }
        status.findings = status.findings.map {
            $0.subject.isEmpty || mayDescribe($0.subject)
                ? $0 : LinkFinding($0.kind, "", "The details need ALTER on the cluster.")
        }
        status.omissions = []
        status.unaccepted = []
        return status
    }

    /// Starts a dry run, which responds when it ends. Returns an error for invalid settings.
    func startDryRun() -> Result? {
        let name = arguments.first ?? ""
        var values: [String: String] = [:]
        for pair in arguments.dropFirst() {
            let key = pair.prefix { $0 != "=" }
            values[String(key)] = String(pair.dropFirst(key.count + 1))
        }
        let settings: LinkSettings
        do throws(ConfigError) { settings = try LinkSettings(name: name, values: values) } catch {
            return failure(.invalidConfig, "Link \(name): \(error)")
        }
        let host = loop.startedLinks().host
        let ticket = loop.suspend(context)
        host.now = context.now
        // A link that has failed over copies nothing more.
        let start = settings.mode == .failover ? SourceWatch.check : DryRun.start
        start(settings, host) { findings in
            var status = BrokerLinkStatus(link: name)
            status.findings = findings
            complete(ticket, with: success(Self.configs(status.entries)), now: host.now)
        }
        return nil
    }
}
