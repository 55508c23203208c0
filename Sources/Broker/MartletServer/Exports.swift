// Re-export `HTTPEndpoint`, because it appears in the public API of `OTLPSettings`.
@_exported public import struct MartletHTTPClient.HTTPEndpoint
