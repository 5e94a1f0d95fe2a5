internal import Access
internal import AuditRecords
internal import Encodings
internal import HTTPServer
internal import Policies

/// A routable operation, with the data that the request path precomputes for it.
package final class Endpoint: Sendable {
    let service: Service
    package let operation: any Operation.Type
    /// `operation`, if it is a ``RESTOperation``.
    let restOperation: (any RESTOperation.Type)?
    /// The action as written in policies, such as `secretsmanager:GetSecretValue`.
    package let action: String
    /// `action`, parsed for policy evaluation.
    let policyAction: Action
    /// Verifies the signatures of requests to this endpoint.
    let verifier: RequestVerifier
    let counts: RequestCounts
    /// The fields that every call's audit record starts with.
    let auditFields: AuditFields
    /// Whether the operation is a ``ReadOperation``.
    let isSynchronousRead: Bool
    let isRead: Bool
    let allowsStaleRead: Bool
    let answersEarly: Bool
    let pausesPipeline: Bool
    let cost: CostClass
    let servesFailover: Bool

    init(_ service: Service, _ operation: any Operation.Type, _ verifier: RequestVerifier, _ counts: RequestCounts) {
        isSynchronousRead = operation is any ReadOperation.Type
        isRead = operation.isRead
        allowsStaleRead = operation.allowsStaleRead
        answersEarly = service.answersEarly(operation)
        pausesPipeline = operation.pausesPipeline
        cost = operation.cost
        servesFailover = service.failoverOperations.contains(operation.name)
        self.service = service
        self.operation = operation
        self.verifier = verifier
        self.counts = counts
        auditFields = AuditFields(operation, of: service)
        action = "\(service.name):\(operation.action)"
        policyAction = Action(action)
        restOperation = operation as? any RESTOperation.Type
    }
}

/// Finds the operation that a request names, using only checks that need no authentication (sigv4.md section 4, rows 1
/// to 6).
struct Router: Sendable {
    /// The endpoints, bucketed by the length of their `X-Amz-Target` value. A bucket in use holds one to four.
    private var endpointsByTargetLength: [[(target: [UInt8], endpoint: Endpoint)]] = []
    private var endpointsByAction: [String: Endpoint] = [:]
    private var restEndpoints: [Endpoint] = []
    private let offeredServices: [Service]

    /// - Parameter verifier: Creates the signature verifier for a service, given its signing name.
    init(_ services: Services, counters: RequestCounters, verifier: (String) -> RequestVerifier) {
        offeredServices = services.offeredServices
        let actions = offeredServices.flatMap { service in service.operations.map { "\(service.name):\($0.name)" } }
        precondition(Set(actions).count == actions.count, "two capabilities offer the same operation")
        var verifiers: [String: RequestVerifier] = [:]
        for service in offeredServices {
            let verifier = verifiers[service.name] ?? verifier(service.name)
            verifiers[service.name] = verifier
            for operation in service.operations {
                let endpoint = Endpoint(service, operation, verifier, counters.counts(of: operation, in: service))
                if let prefix = service.alternateTargetPrefix {
                    add(endpoint, target: Array((prefix + operation.name).utf8))
                }
                switch service.format {
                case .json(let prefix): add(endpoint, target: Array((prefix + operation.name).utf8))
                case .query(let version, _): endpointsByAction[Self.key(operation.name, version)] = endpoint
                case .rest: restEndpoints.append(endpoint)
                }
            }
        }
    }

    private mutating func add(_ endpoint: Endpoint, target: [UInt8]) {
        while endpointsByTargetLength.count <= target.count { endpointsByTargetLength.append([]) }
        endpointsByTargetLength[target.count].append((target, endpoint))
    }

    private static func key(_ action: String, _ version: String) -> String { "\(action) \(version)" }

    /// Returns the endpoint for an `X-Amz-Target` value. The match is case-sensitive.
    func endpoint(target: RawSpan) -> Endpoint? {
        guard target.byteCount < endpointsByTargetLength.count else { return nil }
        return target.withUnsafeBytes { bytes in
            endpointsByTargetLength[bytes.count].first { entry in entry.target.withUnsafeBytes { bytes.isEqual(to: $0) }
            }?
            .endpoint
        }
    }

    /// Whether the path starts with the route prefix of an operation that has an ``UploadedMember``.
    func takesUpload(at path: RawSpan) -> Bool {
        path.withUnsafeBytes { path in
            restEndpoints.lazy.compactMap(\.restOperation).contains {
                $0.uploadedMember != nil && path.starts(with: $0.route.literalPrefix.utf8)
            }
        }
    }

    func route(_ request: borrowing HTTPRequest) throws(Refusal) -> Endpoint {
        do throws(Refusal) { return try endpoint(of: request) } catch {
            guard case .unroutable(let routingFailure) = error,
                let unsupportedCall = UnsupportedCall(request, routingFailure, among: offeredServices)
            else { throw error }
            throw .unroutable(.unsupported(unsupportedCall))
        }
    }

    private func endpoint(of request: borrowing HTTPRequest) throws(Refusal) -> Endpoint {
        let isRootPath = request.pathIs("/") || request.withBytes { request.layout.isRootPath(in: $0) }
        if request.methodIs("GET"), isRootPath, let endpoint = presignedEndpoint(request) { return endpoint }
        // Row numbers refer to sigv4.md section 4. Row 1: the method and path. AWS ignores the path; Conclave accepts
        // only "/" and the REST routes (sigv4.md section 5).
        guard request.methodIs("POST"), isRootPath else { return try endpoint(request.method, path: request.path) }
        let target = request.withHeader("x-amz-target") { self.endpoint(target: $0) }
        // No decompression before authentication.
        if let isEncoded = request.withHeader("content-encoding", { !Self.isIdentityEncoding($0) }), isEncoded {
            throw .unroutable(.notJSONObject)
        }
        // Try the exact spelling that every SDK sends first, then allow parameters and uppercase letters.
        let contentType: ContentType =
            request.headerEquals("content-type", "application/x-amz-json-1.1")
            ? .awsJSON : request.withHeader("content-type") { ContentType($0) } ?? .other
        if contentType == .form, target == nil {
            return try request.withBody { body throws(Refusal) in try self.endpoint(form: body) }
        }
        // Row 2: a body with another protocol's content type.
        if contentType == .form || contentType == .other, request.bodyByteCount > 0 {
            throw .unroutable(target == nil ? .noOperation : .otherProtocol)
        }
        let endpoint = target.flatMap { $0 }
        // Rows 3 and 4: the body is empty, or is not a JSON object.
        guard request.withBody({ Self.looksLikeObject($0) }) else {
            throw .unroutable(endpoint == nil && request.bodyByteCount == 0 ? .unknownTarget : .notJSONObject)
        }
        // Row 5: the content type is `application/json`.
        if contentType == .plainJSON { throw .unroutable(.plainJSON) }
        // Row 6: the target is missing or unknown.
        guard let endpoint else { throw .unroutable(.unknownTarget) }
        return endpoint
    }

    private func endpoint(_ method: String, path: String) throws(Refusal) -> Endpoint {
        let match = restEndpoints.first {
            $0.restOperation?.route.method == method && $0.restOperation?.route.members(in: path) != nil
        }
        guard let match else { throw .unroutable(.noOperation) }
        return match
    }

    /// Routes a presigned call, whose input is all in the query string. Vault and Kubernetes use such URLs as tokens to
    /// identify a caller.
    private func presignedEndpoint(_ request: borrowing HTTPRequest) -> Endpoint? {
        let endpoint = try? request.withBytes { bytes throws(Refusal) in
            try self.endpoint(form: bytes.extracting(request.layout.query))
        }
        return endpoint?.operation.canBePresigned == true ? endpoint : nil
    }

    /// The operation that a form names.
    private func endpoint(form: RawSpan) throws(Refusal) -> Endpoint {
        let action = QueryForm.value(of: "Action", in: form)
        let version = QueryForm.value(of: "Version", in: form)
        guard let action, let version, let endpoint = endpointsByAction[Self.key(action, version)] else {
            throw .unroutable(.unknownAction(action, version: version))
        }
        return endpoint
    }

    /// The protocols that the front end distinguishes by content type. Parameters such as the charset are ignored.
    private enum ContentType {
        case awsJSON
        case plainJSON
        case form
        case other

        init(_ value: RawSpan) {
            self = value.withUnsafeBytes { bytes in
                let type = bytes.prefix { $0 != UInt8(ascii: ";") }.reversed().drop { $0 == 0x20 || $0 == 0x09 }
                    .reversed()
                func equals(_ name: StaticString) -> Bool {
                    let name = UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
                    return type.count == name.count
                        && zip(type, name).allSatisfy { ($0 >= 0x41 && $0 <= 0x5A ? $0 | 0x20 : $0) == $1 }
                }
                return equals("application/x-amz-json-1.1")
                    ? .awsJSON
                    : equals("application/json")
                        ? .plainJSON : equals("application/x-www-form-urlencoded") ? .form : .other
            }
        }
    }

    private static func isIdentityEncoding(_ value: RawSpan) -> Bool {
        // Content codings are case-insensitive (RFC 9110, section 8.4.1).
        value.withUnsafeBytes { $0.isEmpty || $0.lazy.map(HTTPCharacters.lowercased).elementsEqual("identity".utf8) }
    }

    /// Checks without parsing that the body is a JSON object: ignoring whitespace, it must start with `{` and end with
    /// `}`.
    private static func looksLikeObject(_ body: RawSpan) -> Bool {
        func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 }
        return body.withUnsafeBytes { bytes in
            bytes.first { !isBlank($0) } == UInt8(ascii: "{") && bytes.last { !isBlank($0) } == UInt8(ascii: "}")
        }
    }
}
