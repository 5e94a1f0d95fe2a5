/// Bounds on one HTTP request, checked before any cryptography (threat model N7-N12; SigV4 server duties).
package enum HTTPLimits {
    /// Longest method, in bytes. The longest registered one is `UPDATEREDIRECTREF` (17).
    static let methodBytesMax = 32
    /// Longest request line without its line end, in bytes. It bounds the query as well.
    package static let requestLineBytesMax = 8_192
    /// Longest path, in bytes.
    static let pathBytesMax = 2_048
    /// Longest header line without its line end, in bytes. `Cookie` may be longer.
    package static let headerLineBytesMax = 8_192
    /// Most header fields of one request.
    package static let headersMax = 100
    /// Longest header block in bytes, from the first header line through the blank line.
    package static let headerBlockBytesMax = 32_768
    /// Longest body after decoding, in bytes.
    ///
    /// JSON lets a client write every character as `\u00XX`: a value of 65,536 bytes is then 393,216 bytes long, or 524,304 in base64, and
    /// 50 tags are 230,400 more. A test writes the largest CreateSecret in that way.
    package static let bodyBytesMax = 1 << 20
    /// The same for an ``Upload``, which says its length: 50 MiB in base64, as for a function's code (lambda-api.md 2.3).
    package static let uploadBytesMax = 70_167_211
    /// Longest head of such a request, in bytes. No budget counts it.
    package static let uploadHeadBytesMax = 16_384
    /// Most digits of a `Content-Length`: any such number fits an `Int`.
    static let contentLengthDigitsMax = 18
    /// Most hexadecimal digits of a chunk size: any such number fits an `Int`.
    static let chunkSizeDigitsMax = 8
    /// Most bytes that the chunks of one body may spend on sizes and line ends. A client that sends chunks of 256 bytes stays below.
    static let chunkFramingBytesMax = bodyBytesMax / 16
    /// Longest `Host`, in bytes: a domain name (RFC 1035: 255) and a port.
    static let hostBytesMax = 255 + 6
    /// Longest header of the PROXY protocol's version 2, with its extensions, in bytes.
    package static let proxyHeaderBytesMax = 4_096
}

/// Why a request is refused before anybody looks at what it asks for. One answer, then the connection is closed.
package enum HTTPRefusal: Error, Equatable, CaseIterable {
    /// A request line that is not `method SP /path HTTP/d.d`, or too long.
    case requestLine
    /// A header line that is not `token: value`, a line end other than CR LF, or a folded line.
    case headerLine
    /// A header that may appear once only appeared twice.
    case duplicateHeader
    /// No `Host` in HTTP/1.1, or not a host with an optional port.
    case host
    /// A body whose length is stated wrongly, twice, or in two ways (RFC 9112, section 6.3: request smuggling).
    case bodyLength
    /// A chunked body with a malformed size, an extension or trailers.
    case chunk
    /// A version that is neither HTTP/1.0 nor HTTP/1.1.
    case version
    /// An `Expect` other than `100-continue`.
    case expectation
    /// Too many headers, too long a header line or too long a header block.
    case headersTooLarge
    /// A body above ``HTTPLimits/bodyBytesMax``.
    case bodyTooLarge

    /// The status of the answer.
    package var status: UInt16 {
        switch self {
        case .requestLine, .headerLine, .duplicateHeader, .host, .bodyLength, .chunk: 400
        case .version: 505
        case .expectation: 417
        case .headersTooLarge: 431
        case .bodyTooLarge: 413
        }
    }
}
