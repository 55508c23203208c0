public import KafkaSecurity

extension Controller {
    /// Returns an authorizer for the image's ACLs, or `nil` if authorization is disabled.
    public func makeAuthorizer() -> Authorizer? {
        settings.authorization.map { Authorizer($0, index: image.security.aclIndex) }
    }
}
