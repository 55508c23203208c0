/// The command that a frame carries (AMQP 1.0, parts 2 and 5). Fields that the connectors do not
/// need are omitted.
public enum Performative: Sendable, Hashable {
    case open(Open)
    case begin(Begin)
    case attach(Attach)
    case flow(Flow)
    case transfer(Transfer)
    case disposition(Disposition)
    /// Detaches the link. Unless `isClosed` is set, the server keeps the subscription.
    case detach(handle: UInt32, isClosed: Bool, Failure?)
    case end(Failure?)
    case close(Failure?)
    case mechanisms([String])
    case login(mechanism: String, response: [UInt8], host: String)
    /// The SASL outcome: 0 for success, 1 for failed authentication, higher values for server
    /// errors.
    case outcome(code: UInt8)

    public struct Open: Sendable, Hashable {
        public let container: String
        public var host = ""
        /// The maximum frame size in bytes that the sender accepts.
        public var frameLimit = UInt32.max
        /// The sender's idle timeout in milliseconds; 0 for none.
        public var idleLimit: UInt32 = 0
        /// The properties with which a server describes itself.
        public var properties: [AMQPEntry] = []

        public init(container: String) { self.container = container }
    }

    public struct Begin: Sendable, Hashable {
        public let nextOutgoing: UInt32
        /// The number of transfers that the sender of this frame accepts before its next flow
        /// update.
        public let incomingWindow: UInt32

        public init(nextOutgoing: UInt32, incomingWindow: UInt32) {
            self.nextOutgoing = nextOutgoing
            self.incomingWindow = incomingWindow
        }
    }

    public struct Attach: Sendable, Hashable {
        public let name: String
        public let handle: UInt32
        public let isReceiver: Bool
        /// The link's source. In the server's response it is nil if the server rejects a receiving
        /// link; a `detach` with the reason follows.
        public let source: Terminus?
        public let target: Terminus?
        /// The initial delivery count; set only by senders.
        public var deliveryCount: UInt32?
        /// The maximum message size in bytes; 0 for no limit.
        public var messageLimit: UInt64 = 0

        public init(
            name: String, handle: UInt32, isReceiver: Bool, source: Terminus?, target: Terminus?
        ) {
            self.name = name
            self.handle = handle
            self.isReceiver = isReceiver
            self.source = source
            self.target = target
        }
    }

    public struct Flow: Sendable, Hashable {
        /// The next expected transfer id; nil until the peer has begun the session.
        public let nextIncoming: UInt32?
        public let incomingWindow: UInt32
        public let nextOutgoing: UInt32
        public var link: Credit?
        /// Whether the peer should respond with its own flow state.
        public var wantsEcho = false

        public struct Credit: Sendable, Hashable {
            public let handle: UInt32
            public let deliveryCount: UInt32?
            /// The number of messages that may be sent beyond `deliveryCount`.
            public let credit: UInt32
        }
    }

    public struct Transfer: Sendable, Hashable {
        public let handle: UInt32
        /// The message's delivery ID. Only the first frame of a message is required to carry it.
        public let delivery: UInt32?
        public let tag: [UInt8]
        public let isSettled: Bool
        /// More frames of the message follow.
        public var hasMore = false
        /// Whether the sender aborted the message, which must then be discarded.
        public var isAborted = false
    }

    public struct Disposition: Sendable, Hashable {
        public let isReceiver: Bool
        public let first: UInt32
        /// The last delivery id of the range; nil means the same as `first`.
        public let last: UInt32?
        public let isSettled: Bool
        public let state: Outcome?

        public init(
            isReceiver: Bool, first: UInt32, last: UInt32? = nil, isSettled: Bool, state: Outcome?
        ) {
            self.isReceiver = isReceiver
            self.first = first
            self.last = last
            self.isSettled = isSettled
            self.state = state
        }
    }
}

/// The error that ended a connection, session or link, or caused a message to be rejected.
public struct Failure: Sendable, Hashable {
    /// The AMQP error condition, such as `amqp:not-found`.
    public let condition: String
    public let description: String

    public init(condition: String, description: String) {
        self.condition = condition
        self.description = description
    }
}

/// The outcome of a delivery.
public enum Outcome: Sendable, Hashable {
    case accepted
    case rejected(Failure?)
    /// The receiver did not process the message, which can be redelivered.
    case released
    /// The receiver did not process the message, and it counts as a failed delivery attempt.
    case modified
    /// Any other, non-terminal state.
    case other
}
