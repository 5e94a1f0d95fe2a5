internal import Access
internal import AuditRecords
internal import Encodings
internal import HTTPServer
internal import Policies

/// An operation as requests find it.
package final class Endpoint: Sendable {
    let service: Service
    package let operation: any Operation.Type
    /// The same, if it is one.
    let rest: (any RESTOperation.Type)?
    /// As policies name it: `secretsmanager:GetSecretValue`.
    package let action: String
    /// The same, ready for a decision.
    let right: Action
    /// Tells who signed a request for it.
    let verifier: RequestVerifier
    let counts: RequestCounts
    /// What the record of each call begins with.
    let auditFields: AuditFields
    /// Whether the operation is a ``ReadOperation``.
    let isSynchronousRead: Bool
    let cost: CostClass

    init(_ service: Service, _ operation: any Operation.Type, _ verifier: RequestVerifier, _ counts: RequestCounts) {
        isSynchronousRead = operation is any ReadOperation.Type
        cost = operation.cost
        self.service = service
        self.operation = operation
        self.verifier = verifier
        self.counts = counts
        auditFields = AuditFields(operation, of: service)
        action = "\(service.name):\(operation.action)"
        right = Action(action)
        rest = operation as? any RESTOperation.Type
    }
}

/// Finds the operation that a request names: all that can be said of it without knowing who sends it (sigv4.md section 4, rows 1 to 6).
struct Router: Sendable {
    /// By what the header says, which has one to four endpoints of a length.
    private var byTargetByteCount: [[(target: [UInt8], endpoint: Endpoint)]] = []
    private var byAction: [String: Endpoint] = [:]
    private var byPath: [Endpoint] = []
    private let offered: [Service]

    /// - Parameter verifier: Makes what checks the signatures for a service, by its signing name.
    init(_ services: Services, counters: RequestCounters, verifier: (String) -> RequestVerifier) {
        offered = services.offered
        let actions = offered.flatMap { service in service.operations.map { "\(service.name):\($0.name)" } }
        precondition(Set(actions).count == actions.count, "two capabilities offer the same operation")
        var verifiers: [String: RequestVerifier] = [:]
        for service in offered {
            let verifier = verifiers[service.name] ?? verifier(service.name)
            verifiers[service.name] = verifier
            for operation in service.operations {
                let endpoint = Endpoint(service, operation, verifier, counters.counts(of: operation, in: service))
                if let prefix = service.otherTargetPrefix { add(endpoint, target: Array((prefix + operation.name).utf8)) }
                switch service.format {
                case .json(let prefix): add(endpoint, target: Array((prefix + operation.name).utf8))
                case .query(let version, _): byAction[Self.key(operation.name, version)] = endpoint
                case .rest: byPath.append(endpoint)
                }
            }
        }
    }

    private mutating func add(_ endpoint: Endpoint, target: [UInt8]) {
        while byTargetByteCount.count <= target.count { byTargetByteCount.append([]) }
        byTargetByteCount[target.count].append((target, endpoint))
    }

    private static func key(_ action: String, _ version: String) -> String { "\(action) \(version)" }

    /// The operation that a value of `X-Amz-Target` names. Case matters.
    func endpoint(target: RawSpan) -> Endpoint? {
        guard target.byteCount < byTargetByteCount.count else { return nil }
        return target.withUnsafeBytes { bytes in
            byTargetByteCount[bytes.count].first { entry in entry.target.withUnsafeBytes { bytes.isEqual(to: $0) } }?.endpoint
        }
    }

    /// Whether the path begins like that of an operation with an ``UploadedMember``.
    func takesUpload(at path: RawSpan) -> Bool {
        path.withUnsafeBytes { path in
            byPath.lazy.compactMap(\.rest).contains { $0.uploadedMember != nil && path.starts(with: $0.route.fixedStart.utf8) }
        }
    }

    func route(_ request: borrowing HTTPRequest) throws(Refusal) -> Endpoint {
        do throws(Refusal) { return try endpoint(of: request) } catch {
            guard case .misdirected(let misdirection) = error, let missing = NotOffered(request, misdirection, among: offered) else { throw error }
            throw .misdirected(.notOffered(missing))
        }
    }

    private func endpoint(of request: borrowing HTTPRequest) throws(Refusal) -> Endpoint {
        let isRoot = request.pathIs("/") || request.withBytes { request.layout.isRootPath(in: $0) }
        if request.methodIs("GET"), isRoot, let endpoint = presigned(request) { return endpoint }
        // Row 1. AWS ignores the path; here nothing but "/" and the paths of REST are endpoints (sigv4.md section 5).
        guard request.methodIs("POST"), isRoot else { return try endpoint(request.method, path: request.path) }
        let target = request.withHeader("x-amz-target") { self.endpoint(target: $0) }
        // No decompression before authentication.
        if let isEncoded = request.withHeader("content-encoding", { !Self.isIdentity($0) }), isEncoded { throw .misdirected(.noObject) }
        // First as every SDK writes it, then with parameters and in capitals.
        let contentType: ContentType =
            request.headerEquals("content-type", "application/x-amz-json-1.1")
            ? .awsJSON : request.withHeader("content-type") { ContentType($0) } ?? .other
        if contentType == .form, target == nil { return try request.withBody { body throws(Refusal) in try self.endpoint(form: body) } }
        // Row 2.
        if contentType == .form || contentType == .other, request.bodyByteCount > 0 {
            throw .misdirected(target == nil ? .noOperation : .otherProtocol)
        }
        let endpoint = target.flatMap { $0 }
        // Rows 3 and 4.
        guard request.withBody({ Self.looksLikeObject($0) }) else {
            throw .misdirected(endpoint == nil && request.bodyByteCount == 0 ? .unknownTarget : .noObject)
        }
        // Row 5.
        if contentType == .plainJSON { throw .misdirected(.plainJSON) }
        // Row 6.
        guard let endpoint else { throw .misdirected(.unknownTarget) }
        return endpoint
    }

    private func endpoint(_ method: String, path: String) throws(Refusal) -> Endpoint {
        let found = byPath.first { $0.rest?.route.method == method && $0.rest?.route.members(in: path) != nil }
        guard let found else { throw .misdirected(.noOperation) }
        return found
    }

    /// A call with everything in the query, such as the token by which Vault and Kubernetes learn who somebody is.
    private func presigned(_ request: borrowing HTTPRequest) -> Endpoint? {
        let endpoint = try? request.withBytes { bytes throws(Refusal) in try self.endpoint(form: bytes.extracting(request.layout.query)) }
        return endpoint?.operation.mayBePresigned == true ? endpoint : nil
    }

    /// The operation that a form names.
    private func endpoint(form: RawSpan) throws(Refusal) -> Endpoint {
        let (action, version) = (QueryForm.value(of: "Action", in: form), QueryForm.value(of: "Version", in: form))
        guard let action, let version, let endpoint = byAction[Self.key(action, version)] else {
            throw .misdirected(.unknownAction(action, version: version))
        }
        return endpoint
    }

    /// The protocols that the front end tells apart by content type. Parameters, such as a character set, do not count.
    private enum ContentType {
        case awsJSON
        case plainJSON
        case form
        case other

        init(_ value: RawSpan) {
            self = value.withUnsafeBytes { bytes in
                let type = bytes.prefix { $0 != UInt8(ascii: ";") }.reversed().drop { $0 == 0x20 || $0 == 0x09 }.reversed()
                func equals(_ name: StaticString) -> Bool {
                    let name = UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
                    return type.count == name.count && zip(type, name).allSatisfy { ($0 >= 0x41 && $0 <= 0x5A ? $0 | 0x20 : $0) == $1 }
                }
                return equals("application/x-amz-json-1.1")
                    ? .awsJSON : equals("application/json") ? .plainJSON : equals("application/x-www-form-urlencoded") ? .form : .other
            }
        }
    }

    private static func isIdentity(_ value: RawSpan) -> Bool {
        // The names of codings know no case (RFC 9110, section 8.4.1).
        value.withUnsafeBytes { $0.isEmpty || $0.lazy.map(HTTPCharacters.lowercased).elementsEqual("identity".utf8) }
    }

    /// Row 4 without parsing: the first byte that is no blank opens an object, the last one closes it.
    private static func looksLikeObject(_ body: RawSpan) -> Bool {
        func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 }
        return body.withUnsafeBytes { bytes in
            bytes.first { !isBlank($0) } == UInt8(ascii: "{") && bytes.last { !isBlank($0) } == UInt8(ascii: "}")
        }
    }
}
