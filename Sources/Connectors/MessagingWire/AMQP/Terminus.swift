/// One end of a link: a queue or topic of the server, or the connector.
public struct Terminus: Sendable, Hashable {
    /// The registered name and code of the JMS selector filter.
    private static let selectorKey = "jms-selector"
    private static let selectorCode: UInt64 = 0x0000_468C_0000_0004

    /// The address of the queue or topic; nil for the connector's own end of the link.
    public var address: String?
    /// Whether the server retains messages while no receiver is attached.
    public var isDurable = false
    /// The JMS selector that filters messages; empty to receive all.
    public var selector = ""
    /// The capabilities that tell the server the destination's type: `queue` or `topic`.
    public var capabilities: [String] = []

    public init(_ address: String? = nil) { self.address = address }

    init?(_ value: AMQPValue) {
        guard let fields = Fields(value), fields.code == 0x28 || fields.code == 0x29 else {
            return nil
        }
        address = fields[0].text
        isDurable = fields[1].uint ?? 0 > 0 && fields[2].text == "never"
        if fields.code == 0x28 {
            if case .described(_, .string(let text))? = fields[7].entries[Self.selectorKey] {
                selector = text
            }
            capabilities = fields[10].symbols
        } else {
            capabilities = fields[6].symbols
        }
    }

    /// Returns the terminus encoded as an AMQP source or target.
    ///
    /// - Parameter code: 0x28 for a source, 0x29 for a target.
    func value(_ code: UInt64) -> AMQPValue {
        let address = address.map { AMQPValue.string($0) } ?? .null
        // Durability level 2 retains the messages as well as the link's configuration.
        let common: [AMQPValue] = [
            address, .uint(isDurable ? 2 : 0),
            .symbol(isDurable ? "never" : code == 0x28 ? "link-detach" : "session-end"),
        ]
        guard code == 0x28 else {
            return .composite(code, common + [.null, .null, .null, .symbols(capabilities)])
        }
        let filter = AMQPValue.map([
            .init(
                .symbol(Self.selectorKey),
                .described(.ulong(Self.selectorCode), .string(selector)))
        ])
        return .composite(
            code,
            common + [
                .null, .null, .null, isDurable ? .symbol("copy") : .null,
                selector.isEmpty ? .null : filter,
                // The default outcome, which the server applies to messages that are never settled.
                Outcome.modified.value,
                .symbols([
                    "amqp:accepted:list", "amqp:rejected:list", "amqp:released:list",
                    "amqp:modified:list",
                ]), .symbols(capabilities),
            ])
    }
}
