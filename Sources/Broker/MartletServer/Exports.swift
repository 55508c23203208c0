// `OTLPSettings` takes an endpoint.
@_exported public import struct SimpleHTTP.HTTPEndpoint
