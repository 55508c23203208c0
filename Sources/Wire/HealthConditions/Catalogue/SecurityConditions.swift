extension Condition {
    /// The conditions of listeners, certificates and access.
    static let security: [Condition] = [
        Condition(
            "open-listener", .warning,
            "a listener that is exposed to the network without TLS or SASL",
            effect: "anyone who can reach the port can read, write and delete all data",
            remedy: "bind the listener to an address that only trusted machines can reach "
                + "(listeners), or restrict access with a firewall",
            manual: "operations/security.md#in-ten-commands", .advice),
        Condition(
            "certificate", .warning,
            "a certificate that expires within 30 days, or that is rejected",
            effect: "new connections fail once it has expired",
            remedy: "renew the certificate, or remove it from the store if it is no longer "
                + "needed; the node reloads its stores without a restart",
            manual: "operations/tls.md#renewal",
            .fault(
                events: ["certificate-expiring"],
                metric: "martlet_certificate_expiry_timestamp_seconds",
                alerts: [
                    Alert(
                        "KafkaCertificateExpiresSoon",
                        "martlet_certificate_expiry_timestamp_seconds - time() < 30 * 86400",
                        summary: "{{ $labels.subject }} in the {{ $labels.store }} of listener "
                            + "{{ $labels.listener }} of {{ $labels.instance }} has expired or "
                            + "expires within 30 days"),
                    Alert(
                        "KafkaCertificateExpires",
                        "martlet_certificate_expiry_timestamp_seconds{store=\"keystore\"} - "
                            + "time() < 3 * 86400",
                        severity: .critical,
                        summary: "{{ $labels.subject }} of listener {{ $labels.listener }} of "
                            + "{{ $labels.instance }} has expired or expires within 3 days"),
                ])),
        Condition(
            "authentication-failures", .warning,
            "more than ten failed authentications in five minutes",
            effect: "these clients cannot connect",
            remedy: "find the addresses and the reasons in the node's log",
            manual: "operations/security.md#authentication",
            .trend(
                events: ["authentication-failed"],
                metric: "kafka_server_socket_server_metrics_failed_authentication_total",
                alerts: [
                    Alert(
                        "KafkaAuthenticationFailures",
                        "sum by (instance, listener) ( "
                            + "increase("
                            + "kafka_server_socket_server_metrics_failed_authentication_total[5m]) "
                            + "+ "
                            + "increase("
                            + "kafka_server_socket_server_metrics_failed_reauthentication_total"
                            + "[5m])) "
                            + "> 10",
                        summary: "Authentications fail on listener {{ $labels.listener }} of {{ "
                            + "$labels.instance }}")
                ])),
        Condition(
            "access-denied", .warning, "more than ten denied operations in five minutes",
            effect: "these requests fail",
            remedy: "add ACLs for the principals, operations and resources in the node's log, "
                + "if they should have access",
            manual: "operations/security.md#acls",
            .trend(
                events: ["access-denied"], metric: "martlet_authorizer_denials_total",
                alerts: [
                    Alert(
                        "KafkaAccessDenied",
                        "increase(martlet_authorizer_denials_total[5m]) > 10",
                        summary: "{{ $labels.instance }} denies requests for lack of an ACL")
                ])),
    ]
}
