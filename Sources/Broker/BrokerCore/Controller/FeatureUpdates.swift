import ClusterController
import KafkaProtocol
import MetadataQuorum

/// Feature level updates. The quorum owns `kraft.version` and stores it in control records.
extension ActiveController {
    func updateFeatures(
        _ request: UpdateFeaturesRequest, _ context: DecisionContext
    ) -> UpdateFeaturesResponse {
        let requested = request.featureUpdates.first { $0.feature == Feature.kraft.rawValue }
        let raises = requested.map { $0.maxVersionLevel > quorum.kraftVersion } ?? false
        let obstacle = raises ? quorum.upgradeBlocker : nil
        let response = decide { controller, _ in
            controller.updateFeatures(request, context: context, kraftUpgradeBlocker: obstacle)
        }
        guard raises, !request.validateOnly, response.errorCode == KafkaError.none.rawValue
        else { return response }
        do throws(QuorumError) {
            try quorum.raiseKRaftVersion(now: clock())
        } catch {
            report(.controller(.metadataNotWritten(what: "kraft.version", reason: "\(error)")))
            return request.errorResponse(.notController)
        }
        refreshKRaftVersion()
        return response
    }
}
