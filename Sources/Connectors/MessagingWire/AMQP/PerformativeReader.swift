/// The fields of a composite value. Trailing fields may be omitted.
struct Fields {
    let code: UInt64
    private let values: [AMQPValue]

    init?(_ value: AMQPValue) {
        guard case .described(.ulong(let code), .list(let values)) = value else { return nil }
        self.code = code
        self.values = values
    }

    subscript(index: Int) -> AMQPValue { index < values.count ? values[index] : .null }
}

extension Performative {
    init(_ value: AMQPValue) throws(AMQPError) {
        guard let fields = Fields(value) else {
            throw AMQPError("an AMQP frame has no performative")
        }
        switch fields.code {
        case 0x10:
            var open = Open(container: fields[0].text ?? "")
            open.host = fields[1].text ?? ""
            open.frameLimit = fields[2].uint ?? .max
            open.idleLimit = fields[4].uint ?? 0
            open.properties = fields[9].entries
            self = .open(open)
        case 0x11:
            self = .begin(
                Begin(
                    nextOutgoing: fields[1].uint ?? 0, incomingWindow: fields[2].uint ?? 0))
        case 0x12: self = .attach(try Attach(fields))
        case 0x13: self = .flow(Flow(fields))
        case 0x14: self = .transfer(try Transfer(fields))
        case 0x15: self = .disposition(try Disposition(fields))
        case 0x16:
            self = .detach(
                handle: try fields.number(0, "handle"), isClosed: fields[1].boolean ?? false,
                Failure(fields[2]))
        case 0x17: self = .end(Failure(fields[0]))
        case 0x18: self = .close(Failure(fields[0]))
        case 0x40: self = .mechanisms(fields[0].symbols)
        case 0x41:
            self = .login(
                mechanism: fields[0].text ?? "", response: fields[1].binary ?? [],
                host: fields[2].text ?? "")
        case 0x44: self = .outcome(code: fields[0].uint.flatMap { UInt8(exactly: $0) } ?? .max)
        default: throw AMQPError("an AMQP frame has the unknown performative \(fields.code)")
        }
    }
}

extension Fields {
    fileprivate func number(_ index: Int, _ name: String) throws(AMQPError) -> UInt32 {
        guard let number = self[index].uint else {
            throw AMQPError("an AMQP frame is missing the mandatory field \(name)")
        }
        return number
    }
}

extension Performative.Attach {
    fileprivate init(_ fields: Fields) throws(AMQPError) {
        self.init(
            name: fields[0].text ?? "", handle: try fields.number(1, "handle"),
            isReceiver: fields[2].boolean ?? false, source: Terminus(fields[5]),
            target: Terminus(fields[6]))
        deliveryCount = fields[9].uint
        if case .ulong(let limit) = fields[10] { messageLimit = limit }
    }
}

extension Performative.Flow {
    fileprivate init(_ fields: Fields) {
        self.init(
            nextIncoming: fields[0].uint, incomingWindow: fields[1].uint ?? 0,
            nextOutgoing: fields[2].uint ?? 0)
        link = fields[4].uint.map {
            Credit(handle: $0, deliveryCount: fields[5].uint, credit: fields[6].uint ?? 0)
        }
        wantsEcho = fields[9].boolean ?? false
    }
}

extension Performative.Transfer {
    fileprivate init(_ fields: Fields) throws(AMQPError) {
        self.init(
            handle: try fields.number(0, "handle"), delivery: fields[1].uint,
            tag: fields[2].binary ?? [], isSettled: fields[4].boolean ?? false)
        hasMore = fields[5].boolean ?? false
        isAborted = fields[9].boolean ?? false
    }
}

extension Performative.Disposition {
    fileprivate init(_ fields: Fields) throws(AMQPError) {
        self.init(
            isReceiver: fields[0].boolean ?? false, first: try fields.number(1, "delivery"),
            last: fields[2].uint, isSettled: fields[3].boolean ?? false, state: Outcome(fields[4]))
    }
}

extension Failure {
    init?(_ value: AMQPValue) {
        guard let fields = Fields(value), fields.code == 0x1D else { return nil }
        self.init(condition: fields[0].text ?? "", description: fields[1].text ?? "")
    }

    var value: AMQPValue {
        .composite(0x1D, [.symbol(condition), .string(description)])
    }
}

extension Outcome {
    init?(_ value: AMQPValue) {
        guard let fields = Fields(value) else { return nil }
        switch fields.code {
        case 0x24: self = .accepted
        case 0x25: self = .rejected(Failure(fields[0]))
        case 0x26: self = .released
        case 0x27: self = .modified
        default: self = .other
        }
    }

    var value: AMQPValue {
        switch self {
        case .accepted: .composite(0x24, [])
        case .rejected(let failure): .composite(0x25, [failure?.value ?? .null])
        case .released: .composite(0x26, [])
        // Sets `delivery-failed`, so that this counts as a failed attempt.
        case .modified: .composite(0x27, [.boolean(true)])
        // Encoded as `received`, a non-terminal state.
        case .other: .composite(0x23, [.uint(0), .ulong(0)])
        }
    }
}
