// The server side and the cryptography build on the mechanisms, credentials and SASL client.
@_exported public import KafkaSASL
