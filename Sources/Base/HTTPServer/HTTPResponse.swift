package import NIOCore
internal import TLS

/// A response header field.
package struct HTTPHeader: Sendable {
    package var name: String
    package var value: String

    package init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

/// The call that a response answers. A proxy sends the calls of many callers on one connection.
package protocol ResponseOwner: AnyObject, Sendable {
    /// Whose memory the response counts against while it waits; nil for a client without credentials.
    var callerShare: CallerShare? { get }
}

/// An HTTP response. The connection adds `Date`, `Content-Length`, `Connection` and `x-amzn-RequestId`.
package struct HTTPResponse: Sendable {
    /// The content type of AWS JSON 1.1.
    package static let awsJSON = "application/x-amz-json-1.1"

    package var status: UInt16
    package var contentType: String
    /// Additional headers. A control character in one turns the response into a 500, to prevent response splitting.
    package var headers: [HTTPHeader]
    package var body: ByteBuffer
    /// Whether the connection zeroes the body after writing it. If so, the body's memory must not be shared.
    package var holdsSecrets: Bool
    /// Whether the connection closes after this response.
    package var closesConnection: Bool
    /// Whether the request was unauthenticated. A connection that sends many such requests in a row is throttled.
    package var isUnauthenticated: Bool
    package var owner: (any ResponseOwner)?

    package init(
        status: UInt16, contentType: String = HTTPResponse.awsJSON, headers: [HTTPHeader] = [],
        body: ByteBuffer = ByteBuffer(),
        holdsSecrets: Bool = true, closesConnection: Bool = false, isUnauthenticated: Bool = false
    ) {
        self.status = status
        self.contentType = contentType
        self.headers = headers
        self.body = body
        self.holdsSecrets = holdsSecrets
        self.closesConnection = closesConnection
        self.isUnauthenticated = isUnauthenticated
    }

    /// Zeroes the body if it holds secrets.
    package func wipe() {
        if holdsSecrets { body.wipe() }
    }
}
