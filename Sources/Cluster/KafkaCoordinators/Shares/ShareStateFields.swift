import KafkaProtocol

// The fields of a `ShareState` that each message of the share coordinator has.

extension InitializeShareGroupStateRequest: ShareStateRequest {}
extension InitializeShareGroupStateRequest.InitializeStateData: ShareStateTopic {}
extension InitializeShareGroupStateRequest.PartitionData: ShareStateRequestPartition {
    public static var kind: ShareStateOperation.Kind { .initialize }
    public init(_ state: ShareState) {
        self.init(stateEpoch: state.stateEpoch, startOffset: state.startOffset)
    }
    public var state: ShareState { ShareState(stateEpoch: stateEpoch, startOffset: startOffset) }
}

extension InitializeShareGroupStateResponse: ShareStateResponse {}
extension InitializeShareGroupStateResponse.InitializeStateResult: ShareStateTopic {}
extension InitializeShareGroupStateResponse.PartitionResult: ShareStateResponsePartition {
    public init(_ state: ShareState) { self.init() }
    public var state: ShareState { ShareState() }
}

extension ReadShareGroupStateRequest: ShareStateRequest {}
extension ReadShareGroupStateRequest.ReadStateData: ShareStateTopic {}
extension ReadShareGroupStateRequest.PartitionData: ShareStateRequestPartition {
    public static var kind: ShareStateOperation.Kind { .read }
    public init(_ state: ShareState) { self.init(leaderEpoch: state.leaderEpoch) }
    public var state: ShareState { ShareState(leaderEpoch: leaderEpoch) }
}

extension ReadShareGroupStateResponse: ShareStateResponse {}
extension ReadShareGroupStateResponse.ReadStateResult: ShareStateTopic {}
extension ReadShareGroupStateResponse.PartitionResult: ShareStateResponsePartition {
    public init(_ state: ShareState) {
        self.init(
            stateEpoch: state.stateEpoch, startOffset: state.startOffset,
            stateBatches: state.batches.converted())
    }
    public var state: ShareState {
        ShareState(
            stateEpoch: stateEpoch, startOffset: startOffset, batches: stateBatches.converted())
    }
}

extension WriteShareGroupStateRequest: ShareStateRequest {}
extension WriteShareGroupStateRequest.WriteStateData: ShareStateTopic {}
extension WriteShareGroupStateRequest.PartitionData: ShareStateRequestPartition {
    public static var kind: ShareStateOperation.Kind { .write }
    public init(_ state: ShareState) {
        self.init(
            stateEpoch: state.stateEpoch, leaderEpoch: state.leaderEpoch,
            startOffset: state.startOffset, deliveryCompleteCount: state.deliveryCompleteCount,
            stateBatches: state.batches.converted())
    }
    public var state: ShareState {
        ShareState(
            stateEpoch: stateEpoch, leaderEpoch: leaderEpoch, startOffset: startOffset,
            deliveryCompleteCount: deliveryCompleteCount, batches: stateBatches.converted())
    }
}

extension WriteShareGroupStateResponse: ShareStateResponse {}
extension WriteShareGroupStateResponse.WriteStateResult: ShareStateTopic {}
extension WriteShareGroupStateResponse.PartitionResult: ShareStateResponsePartition {
    public init(_ state: ShareState) { self.init() }
    public var state: ShareState { ShareState() }
}

extension DeleteShareGroupStateRequest: ShareStateRequest {}
extension DeleteShareGroupStateRequest.DeleteStateData: ShareStateTopic {}
extension DeleteShareGroupStateRequest.PartitionData: ShareStateRequestPartition {
    public static var kind: ShareStateOperation.Kind { .delete }
    public init(_ state: ShareState) { self.init() }
    public var state: ShareState { ShareState() }
}

extension DeleteShareGroupStateResponse: ShareStateResponse {}
extension DeleteShareGroupStateResponse.DeleteStateResult: ShareStateTopic {}
extension DeleteShareGroupStateResponse.PartitionResult: ShareStateResponsePartition {
    public init(_ state: ShareState) { self.init() }
    public var state: ShareState { ShareState() }
}

extension ReadShareGroupStateSummaryRequest: ShareStateRequest {}
extension ReadShareGroupStateSummaryRequest.ReadStateSummaryData: ShareStateTopic {}
extension ReadShareGroupStateSummaryRequest.PartitionData: ShareStateRequestPartition {
    public static var kind: ShareStateOperation.Kind { .summary }
    public init(_ state: ShareState) { self.init() }
    public var state: ShareState { ShareState() }
}

extension ReadShareGroupStateSummaryResponse: ShareStateResponse {}
extension ReadShareGroupStateSummaryResponse.ReadStateSummaryResult: ShareStateTopic {}
extension ReadShareGroupStateSummaryResponse.PartitionResult: ShareStateResponsePartition {
    public init(_ state: ShareState) {
        self.init(
            stateEpoch: state.stateEpoch, leaderEpoch: state.leaderEpoch,
            startOffset: state.startOffset, deliveryCompleteCount: state.deliveryCompleteCount)
    }
    public var state: ShareState {
        ShareState(
            stateEpoch: stateEpoch, leaderEpoch: leaderEpoch, startOffset: startOffset,
            deliveryCompleteCount: deliveryCompleteCount)
    }
}
