public import KafkaReplication

/// The request that awaits a coordinator's response.
public typealias Caller = WaitTicket
