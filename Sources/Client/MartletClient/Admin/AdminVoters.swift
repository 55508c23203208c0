public import ClientCore
import KafkaProtocol
public import KafkaWire

extension Admin {
    /// Adds a controller as a voter of the metadata quorum (KIP-853).
    ///
    /// - Parameters:
    ///   - directory: the directory id of its metadata log, from its `meta.properties`.
    ///   - endpoints: its addresses, by listener name.
    public func addRaftVoter(
        _ id: BrokerID, directory: KafkaUUID, endpoints: [String: BrokerAddress],
        clusterID: String? = nil
    ) async throws(ClientError) {
        let request = AddRaftVoterRequest(
            clusterID: clusterID, timeoutMs: timeoutMs, voterID: id.rawValue,
            voterDirectoryID: directory,
            listeners: endpoints.sorted { $0.key < $1.key }.map { name, address in
                .init(name: name, host: address.host, port: address.port)
            })
        try await once(request) { ($0.errorCode, $0.errorMessage) }
    }

    /// Removes a voter from the metadata quorum.
    public func removeRaftVoter(
        _ id: BrokerID, directory: KafkaUUID, clusterID: String? = nil
    ) async throws(ClientError) {
        let request = RemoveRaftVoterRequest(
            clusterID: clusterID, voterID: id.rawValue, voterDirectoryID: directory)
        try await once(request) { ($0.errorCode, $0.errorMessage) }
    }

    /// Sends a non-idempotent request to the active controller. Once that has responded, even with
    /// a timeout error, the request is not retried.
    private func once<R: KafkaRequest>(
        _ request: R, _ reported: @escaping @Sendable (R.Response) -> (code: Int16, text: String?)
    ) async throws(ClientError) {
        let result: Result<Void, ClientError> = try await call(.controller, request) {
            response throws(ClientError) in
            let (code, text) = reported(response)
            switch KafkaError(code: code) {
            case .notController, .notLeaderOrFollower: throw .broker(.notController, message: text)
            default: return outcome(code, text, ())
            }
        }
        try result.get()
    }

    /// Unregisters a controller that has been shut down permanently.
    public func unregisterController(_ id: BrokerID) async throws(ClientError) {
        try await call(.controller, UnregisterControllerRequest(controllerID: id.rawValue)) {
            response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
        }
    }
}
