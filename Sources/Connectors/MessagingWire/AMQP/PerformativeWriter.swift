extension AMQPValue {
    /// Returns a composite value with the descriptor code from the specification.
    static func composite(_ code: UInt64, _ fields: [AMQPValue]) -> AMQPValue {
        .described(.ulong(code), .list(fields))
    }
}

extension Performative {
    var value: AMQPValue {
        switch self {
        case .open(let open): open.value
        case .begin(let begin):
            .composite(
                0x11,
                [
                    // Leave `remote-channel` null: only the peer that responds to `begin` sets it.
                    .null, .uint(begin.nextOutgoing), .uint(begin.incomingWindow), .uint(.max),
                ])
        case .attach(let attach): attach.value
        case .flow(let flow): flow.value
        case .transfer(let transfer):
            .composite(
                0x14,
                [
                    .uint(transfer.handle), transfer.delivery.map { .uint($0) } ?? .null,
                    .binary(transfer.tag), .uint(0), .boolean(transfer.isSettled),
                    .boolean(transfer.hasMore), .null, .null, .null, .boolean(transfer.isAborted),
                ])
        case .disposition(let disposition):
            .composite(
                0x15,
                [
                    .boolean(disposition.isReceiver), .uint(disposition.first),
                    disposition.last.map { .uint($0) } ?? .null, .boolean(disposition.isSettled),
                    disposition.state?.value ?? .null,
                ])
        case .detach(let handle, let isClosed, let failure):
            .composite(0x16, [.uint(handle), .boolean(isClosed), failure?.value ?? .null])
        case .end(let failure): .composite(0x17, [failure?.value ?? .null])
        case .close(let failure): .composite(0x18, [failure?.value ?? .null])
        case .mechanisms(let names): .composite(0x40, [.symbols(names)])
        case .login(let mechanism, let response, let host):
            .composite(0x41, [.symbol(mechanism), .binary(response), .string(host)])
        case .outcome(let code): .composite(0x44, [.ubyte(code)])
        }
    }
}

extension Performative.Open {
    fileprivate var value: AMQPValue {
        .composite(
            0x10,
            [
                .string(container), host.isEmpty ? .null : .string(host), .uint(frameLimit),
                .ushort(0), idleLimit == 0 ? .null : .uint(idleLimit), .null, .null, .null, .null,
                properties.isEmpty ? .null : .map(properties),
            ])
    }
}

extension Performative.Attach {
    fileprivate var value: AMQPValue {
        .composite(
            0x12,
            [
                .string(name), .uint(handle), .boolean(isReceiver),
                // Settle modes: messages are sent unsettled, and the receiver's first disposition
                // settles them.
                .ubyte(0), .ubyte(0), source?.value(0x28) ?? .null,
                target?.value(0x29) ?? .null, .null, .null,
                deliveryCount.map { .uint($0) } ?? .null,
                messageLimit == 0 ? .null : .ulong(messageLimit),
            ])
    }
}

extension Performative.Flow {
    fileprivate var value: AMQPValue {
        .composite(
            0x13,
            [
                nextIncoming.map { .uint($0) } ?? .null, .uint(incomingWindow),
                .uint(nextOutgoing), .uint(.max), link.map { .uint($0.handle) } ?? .null,
                link?.deliveryCount.map { .uint($0) } ?? .null,
                link.map { .uint($0.credit) } ?? .null, .null, .null, .boolean(wantsEcho),
            ])
    }
}
