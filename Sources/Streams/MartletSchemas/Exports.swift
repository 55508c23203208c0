// Re-export the types that appear in this library's API.
@_exported public import struct ClientCore.TLSSettings
@_exported public import struct KafkaSASL.Secret
@_exported public import struct StreamsCore.Format
@_exported public import struct StreamsCore.FormatError
@_exported public import struct StreamsCore.FormatPending
