import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaWire
import PartitionCells

/// The heartbeats that the event loops have received for the active controller (ADR 49).
///
/// A loop records each heartbeat here, and responds itself if no decision is needed. So routine
/// heartbeats neither wake the controller thread nor wait for it, and the controller sees every
/// heartbeat that has arrived before it fences a broker.
final class HeartbeatInbox: @unchecked Sendable {
    // Sendable: the mutable state is accessed only with `lock` held.

    /// A received heartbeat.
    struct Contact {
        let broker: Int32
        let epoch: Int64
        let metadataOffset: Int64
        /// The time of arrival, in monotonic ms.
        let receivedMs: Int64
        /// Whether the broker lacked committed metadata changes at that time.
        var isBehind = false
    }

    private let lock: any PartitionLock
    private var contacts: [Contact] = []
    private var leaseEndMs = Int64.min
    private var stalls = LoopStalls()

    /// The maximum number of stored heartbeats. Further ones go to the controller thread, which
    /// then empties the inbox.
    static let limit = 65_536

    /// - Parameter lock: a lock used only by this object.
    init(lock: any PartitionLock) { self.lock = lock }

    // MARK: Event loops

    /// Records a heartbeat.
    ///
    /// - Returns: Whether the loop may respond on behalf of the controller, and whether this is the
    ///   loop's first heartbeat, after which it must call `tick` periodically.
    func record(_ contact: Contact, on loop: Int32) -> (mayRespond: Bool, isFirst: Bool) {
        lock.locked {
            let isFirst = stalls.watch(loop, now: contact.receivedMs)
            guard contacts.count < Self.limit else { return (false, isFirst) }
            contacts.append(contact)
            return (contact.receivedMs < leaseEndMs, isFirst)
        }
    }

    /// Records that a loop is running. The next call is due after `LoopStalls.tickMs`.
    func tick(of loop: Int32, now: Int64) { lock.locked { stalls.tick(of: loop, now: now) } }

    // MARK: Controller thread

    /// Lets the loops respond until `endMs` (monotonic). After that, a hung or deposed controller
    /// leaves heartbeats unanswered, which makes the brokers search for its successor.
    func setLease(until endMs: Int64) { lock.locked { leaseEndMs = endMs } }

    /// Removes and returns the heartbeats, oldest first.
    func takeContacts() -> [Contact] {
        lock.locked {
            defer { contacts = [] }
            return contacts
        }
    }

    /// Returns the stalls of the loops, including any that has not ended by `now`.
    func stalls(until now: Int64) -> LoopStalls {
        lock.locked {
            stalls.recordOverdueLoops(now: now)
            return stalls
        }
    }
}

extension BrokerLoop {
    /// Handles BrokerHeartbeat on this loop if it needs no decision, or else on the controller
    /// thread.
    func receiveHeartbeat(_ request: BrokerHeartbeatRequest, _ context: RequestContext) {
        connections[context.connection]?.broker = (request.brokerID, request.brokerEpoch)
        guard let inbox = view.heartbeats else { return toController(request, context) }
        let contact = HeartbeatInbox.Contact(
            broker: request.brokerID, epoch: request.brokerEpoch,
            metadataOffset: request.currentMetadataOffset, receivedMs: context.now.monotonicMs,
            isBehind: request.currentMetadataOffset < view.imageOffset.rawValue)
        let receipt = inbox.record(contact, on: index)
        if receipt.isFirst { scheduleTick(of: inbox, now: context.now) }
        guard receipt.mayRespond, let response = view.controller.routineResponse(to: request) else {
            return toController(request, context)
        }
        respond(response, to: context)
    }

    private func scheduleTick(of inbox: HeartbeatInbox, now: ClockReading) {
        delayed.after(LoopStalls.tickMs, now: now) { loop, now in
            guard loop.view.heartbeats === inbox else { return }
            inbox.tick(of: loop.index, now: now.monotonicMs)
            loop.scheduleTick(of: inbox, now: now)
        }
    }
}
