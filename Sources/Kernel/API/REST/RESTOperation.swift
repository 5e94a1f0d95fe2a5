internal import Access
package import Crypto
internal import Encodings
package import HTTPServer
package import JSON
package import NIOCore

/// An operation that uses REST JSON. The HTTP method and path select it, and its input members come from the path, the
/// query string and the body.
package protocol RESTOperation: Operation {
    static var route: RESTRoute { get }

    /// The one member that may make a body exceed ``HTTPLimits/bodyBytesMax``; nil if the operation has none.
    static var uploadedMember: (any UploadedMember.Type)? { get }

    /// Parses the input members that are in neither the path nor the query string.
    static func members(of request: borrowing HTTPRequest, secretMembers: [String]) throws(APIError) -> [JSONMember]

    /// - Parameter output: The operation's output, encoded as JSON.
    static func response(_ output: ByteBuffer) -> HTTPResponse
}

extension RESTOperation {
    package static var uploadedMember: (any UploadedMember.Type)? { nil }

    package static func members(of request: borrowing HTTPRequest, secretMembers: [String]) throws(APIError)
        -> [JSONMember]
    {
        guard request.bodyByteCount > 0 else { return [] }
        return try request.withBody { body throws(APIError) in
            try ServiceProtocol.rest.members(of: body, secretMembers: secretMembers)
        }
    }

    package static func response(_ output: ByteBuffer) -> HTTPResponse {
        HTTPResponse(
            status: route.status, contentType: ServiceProtocol.rest.contentType,
            body: route.status == 204 ? ByteBuffer() : output)
    }

    /// Merges the path, query and body members into one object. The first of two members with the same name wins, so
    /// the body cannot override the resource in the path.
    static func input(of request: borrowing HTTPRequest, body: [JSONMember]) -> JSONValue {
        let pairs = request.withBytes { QueryForm.pairs(in: $0.extracting(request.layout.query)) }
        let query = Dictionary(grouping: pairs, by: \.name).map { name, pairs in
            JSONMember(name: "?" + name, value: .array(pairs.map { .string($0.value) }))
        }
        return .object((route.members(in: request.path) ?? []) + query + body)
    }
}

/// A large member that is left undecoded in the request body, so that the caller can first be authorized from the other
/// members.
package protocol UploadedMember: AnyObject, Sendable {
    /// - Returns: The large member, and a copy of the body in which that member is empty.
    static func split(_ upload: Upload) throws(APIError) -> (member: Self, others: SecretBytes)
}

extension ServiceProtocol {
    /// Parses a body that must be an object, and returns its members.
    func members(of body: RawSpan, secretMembers: [String]) throws(APIError) -> [JSONMember] {
        guard case .object(let members) = try read(body, secretMembers: secretMembers) else {
            throw APIError(.serialization, nil)
        }
        return members
    }
}

/// An HTTP method and path template, such as `GET /2015-03-31/functions/{FunctionName}`, and the status code for
/// success.
package struct RESTRoute: Sendable {
    let method: String
    let status: UInt16
    private let segments: [Substring]

    package init(_ method: String, _ path: String, status: UInt16 = 200) {
        self.method = method
        self.status = status
        segments = path.split(separator: "/")
    }

    /// The path up to its first `{Name}`, without a trailing slash.
    var literalPrefix: String { segments.prefix { !$0.hasPrefix("{") }.map { "/" + $0 }.joined() }

    /// - Returns: The value of each `{Name}` placeholder, or nil if the path does not match.
    func members(in path: String) -> [JSONMember]? {
        let pathSegments = path.split(separator: "/")
        guard pathSegments.count == segments.count else { return nil }
        var members: [JSONMember] = []
        for (template, segment) in zip(segments, pathSegments) {
            if template.hasPrefix("{") {
                members.append(
                    JSONMember(
                        name: String(template.dropFirst().dropLast()), value: .string(QueryForm.decoded(segment))))
            } else if template != segment {
                return nil
            }
        }
        return members
    }
}

extension Members {
    /// Returns the values of a query string parameter.
    package mutating func query(_ name: String) -> [String] {
        optional("?" + name, StringListShape(element: StringShape())) ?? []
    }
}
