import KafkaProtocol
import KafkaSecurity
import KafkaText

extension Controller {
    /// Handles AlterUserScramCredentials (KIP-554). The stored credential can verify a password but
    /// does not contain it.
    ///
    /// Errors per user: DUPLICATE_RESOURCE, UNSUPPORTED_VERSION, UNACCEPTABLE_CREDENTIAL,
    /// UNSUPPORTED_SASL_MECHANISM, RESOURCE_NOT_FOUND.
    public func alterUserScramCredentials(
        _ request: AlterUserScramCredentialsRequest
    ) -> Decision<AlterUserScramCredentialsResponse> {
        var decision = Decision(AlterUserScramCredentialsResponse())
        let names = request.deletions.map(\.name) + request.upsertions.map(\.name)
        let duplicates = UTF8Set(Self.duplicates(names))
        var answered: Set<[UInt8]> = []
        // As in Kafka, an error in a user's first change takes precedence over a duplicate.
        func decide(_ user: String, _ makeRecord: () throws(DecisionFailure) -> MetadataRecord) {
            guard answered.insert(Array(user.utf8)).inserted else { return }
            var result = AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult(
                user: user, errorMessage: nil)
            do throws(DecisionFailure) {
                guard image.metadataVersion.supportsScram else {
                    throw .init(
                        .unsupportedVersion, "The current metadata.version does not support SCRAM")
                }
                let record = try makeRecord()
                guard !duplicates.contains(user) else {
                    throw .init(
                        .duplicateResource,
                        "A user credential cannot be altered twice in the same request")
                }
                decision.records.append(record)
            } catch {
                result.errorCode = error.error.rawValue
                result.errorMessage = error.message
            }
            decision.response.results.append(result)
        }
        for deletion in request.deletions {
            decide(deletion.name) { () throws(DecisionFailure) in try removal(deletion) }
        }
        for upsertion in request.upsertions {
            decide(upsertion.name) { () throws(DecisionFailure) in try Self.credential(upsertion) }
        }
        return decision
    }

    private func removal(
        _ deletion: AlterUserScramCredentialsRequest.ScramCredentialDeletion
    ) throws(DecisionFailure) -> MetadataRecord {
        _ = try Self.hash(of: deletion.name, deletion.mechanism)
        let key = ScramCredentialKey(user: deletion.name, mechanism: deletion.mechanism)
        guard image.security.scram[key] != nil else {
            throw .init(
                .resourceNotFound, "Attempt to delete a user credential that does not exist")
        }
        return .removeUserScramCredentialRecord(
            RemoveUserScramCredentialRecord(name: key.user, mechanism: key.mechanism))
    }

    private static func credential(
        _ upsertion: AlterUserScramCredentialsRequest.ScramCredentialUpsertion
    ) throws(DecisionFailure) -> MetadataRecord {
        let hash = try hash(of: upsertion.name, upsertion.mechanism)
        let iterations = Int(upsertion.iterations)
        guard ScramHash.iterations.contains(iterations) else {
            let isTooFew = iterations < ScramHash.iterations.lowerBound
            throw .init(
                .unacceptableCredential, isTooFew ? "Too few iterations" : "Too many iterations")
        }
        let kept = hash.credential(
            saltedPassword: upsertion.saltedPassword, salt: upsertion.salt, iterations: iterations)
        return .userScramCredentialRecord(
            UserScramCredentialRecord(user: upsertion.name, hash, kept))
    }

    private static func hash(
        of user: String, _ mechanism: Int8
    ) throws(DecisionFailure) -> ScramHash {
        guard !user.isEmpty else {
            throw .init(.unacceptableCredential, "Username must not be empty")
        }
        guard let hash = ScramCredentialKey(user: user, mechanism: mechanism).hash else {
            throw .init(.unsupportedSaslMechanism, "Unknown SCRAM mechanism")
        }
        return hash
    }
}
