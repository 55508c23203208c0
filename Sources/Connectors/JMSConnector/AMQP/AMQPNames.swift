import MessagingWire

/// Maps queue and topic names to and from a server's AMQP addresses.
struct AMQPNames: Sendable {
    /// True for RabbitMQ 3, which confirms selectors and durable subscriptions although it supports
    /// neither. It also accepts messages for queues that do not exist.
    let confirmsUnsupportedFeatures: Bool
    private let queuePrefix: String
    private let topicPrefix: String

    /// - Parameter server: the server's `open` performative.
    init(_ server: Performative.Open) {
        let properties = server.properties
        let isRabbitMQ = properties["product"]?.text == "RabbitMQ"
        confirmsUnsupportedFeatures =
            isRabbitMQ && properties["version"]?.text?.hasPrefix("3.") == true
        // ActiveMQ advertises its address prefixes. For RabbitMQ, use `/amq/queue/`: `/queue/`
        // would declare the queue, with settings that may conflict with an existing one.
        queuePrefix = properties["queue-prefix"]?.text ?? (isRabbitMQ ? "/amq/queue/" : "")
        topicPrefix = properties["topic-prefix"]?.text ?? (isRabbitMQ ? "/topic/" : "")
    }

    /// Returns the destination's AMQP address. A name that starts with a slash is already a
    /// RabbitMQ address.
    func address(of destination: JMSDestination) -> String {
        let prefix = destination.kind == .queue ? queuePrefix : topicPrefix
        let isAddress = destination.name.hasPrefix("/") || destination.name.hasPrefix(prefix)
        return prefix.isEmpty || isAddress ? destination.name : prefix + destination.name
    }

    /// - Parameters:
    ///   - type: the message's destination type annotation: 0 and 2 for queues, 1 and 3 for topics.
    ///   - usual: the kind to assume if neither the annotation nor a prefix determines it.
    func destination(
        _ address: String, type: AMQPValue?, usual: JMSDestination.Kind
    ) -> JMSDestination {
        func name(_ prefix: String) -> String? {
            !prefix.isEmpty && address.hasPrefix(prefix)
                ? String(address.dropFirst(prefix.count)) : nil
        }
        let declaredKind: JMSDestination.Kind? = type?.integer.map { $0 % 2 == 1 ? .topic : .queue }
        if declaredKind != .topic, let name = name(queuePrefix) {
            return JMSDestination(.queue, name)
        }
        if declaredKind != .queue, let name = name(topicPrefix) {
            return JMSDestination(.topic, name)
        }
        return JMSDestination(declaredKind ?? usual, address)
    }
}
