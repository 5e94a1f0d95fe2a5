package import Access
internal import AuditRecords
internal import AuditTrail
internal import Crypto
internal import Encodings
package import HTTPServer
internal import JSON
package import Logging
package import NIOCore
internal import Policies
internal import State
internal import Synchronization
internal import Telemetry

/// Serves the AWS APIs on top of the HTTP server. Every request takes the same steps: route, authenticate, parse,
/// prepare, run (which authorizes), finish.
///
/// The order of checks follows sigv4.md section 4, with its deviation (a). Cheap checks come first: method, content
/// type, target, and the body's first and last byte. Next the signature is verified over the bytes as received. Only
/// then, for authenticated callers, is the input parsed and the operation run. An unsigned call carries a token
/// instead, and has a lower size limit.
///
/// Safe to use from any event loop.
package final class APIResponder: Responder {
    private let router: Router
    let services: Services
    let health: @Sendable () -> NodeHealth
    private let store: StateStore
    private let counters: RequestCounters
    private let mismatchLogger: SignatureMismatchLogger
    private let failoverVerifiers = FailoverVerifiers()
    private let droppedUploads = DroppedUploads()
    private let hiddenCauseLogLimiter = Mutex(RateLimiter())
    private let logger: Logger

    /// - Parameters:
    ///   - counters: The metrics in which every request is counted.
    ///   - knownHosts: The host names by which clients can reach this node, for log messages.
    ///   - health: Must not block.
    ///   - logger: Gets one line per request, at debug level.
    ///   - verifier: Creates the signature verifier for a service, given its signing name.
    package init(
        services: Services, counters: RequestCounters? = nil, knownHosts: @escaping @Sendable () -> [String] = { [] },
        health: @escaping @Sendable () -> NodeHealth = { .healthy }, logger: Logger,
        verifier: (String) -> RequestVerifier
    ) {
        let counters = counters ?? RequestCounters(services: services.offeredServices)
        router = Router(services, counters: counters, verifier: verifier)
        self.services = services
        self.health = health
        store = services.state.store
        self.counters = counters
        mismatchLogger = SignatureMismatchLogger(knownHosts: knownHosts, logger: logger)
        self.logger = logger
    }

    /// Answers one request. A read is answered immediately if the log allows it and no pending write touches its
    /// resource. A write is answered once it is durable.
    package func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> PendingResponse {
        let exchange = Exchange(request)
        request.connection.currentCall = exchange
        do throws(Refusal) {
            let endpoint = try router.route(request)
            exchange.endpoint = endpoint
            var call = try authenticate(request, for: endpoint, exchange, on: eventLoop)
            exchange.caller = call.principal
            exchange.staleRead = call.staleRead
            if !endpoint.isSynchronousRead, !endpoint.operation.isReadOnly { call.state.exchange = exchange }
            if let recorder = services.recorder, recorder.trail.recording.isRecordingCalls {
                exchange.audit = recorder.beginRecord(call, request)
                call.state.audit = exchange.audit
                guard !recorder.trail.refusesCalls else { throw .refused(.auditUnavailable) }
            }
            let quota = endpoint.cost == .watch ? services.longPollQuota : services.quota
            guard quota.tryAcquire(call.principal, at: call.now) else { throw .refused(.throttled) }
            guard exchange.reserveMemory(forRequestOf: request.byteCount, in: services.admission) else {
                throw .refused(.throttled)
            }
            if request.connection.isOverLimit, !endpoint.isRead { throw .refused(.throttled) }
            if endpoint.pausesPipeline { request.connection.pausePipeline() }
            if endpoint.operation.updatesLastUse { services.lastUseRecorder.record(call) }
            if let region = exchange.signedRegion {
                do throws(APIError) { try call.beginFailover(signedFor: region) } catch { throw .refused(error) }
            }
            if let upload = request.upload { return parseUpload(upload, of: request, &call, exchange) }
            if let rest = endpoint.restOperation {
                return parseAndRun(&call, exchange) { service throws(APIError) in
                    rest.input(of: request, body: try rest.members(of: request, secretMembers: service.secretMembers))
                }
            }
            return request.withBody { parseBody($0, &call, exchange) }
        } catch {
            if case .unauthenticated(.signatureMismatch) = error { mismatchLogger.logMismatch(request) }
            return finish(.failure(error), exchange, on: eventLoop)
        }
    }

    package func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)? {
        guard let endpoint = try? router.route(head) else { return nil }
        var layout = head.layout
        let now = services.now().millisecondsSince1970
        for hash in droppedUploads.hashes(ofByteCount: bodyByteCount) {
            layout.bodyHash = hash.bytes
            guard let caller = head.withBytes({ try? endpoint.verifier.verify(layout, in: $0, now: now) }) else {
                continue
            }
            return services.admission.tryAcquireSlot(.upload, for: CallerShare(of: caller))
        }
        return nil
    }

    package func takesUpload(at path: RawSpan) -> Bool { router.takesUpload(at: path) }

    package func response(to failure: HTTPFailure) -> HTTPResponse { ErrorResponses.response(to: failure) }

    // MARK: Request steps

    /// The size limit of an unsigned request, in bytes. It fits the longest token and session policy with every
    /// character escaped.
    package static let unsignedByteCountMax = 131_072

    /// Verifies the request's signature. From here on the request is trusted to come from its principal, unless the
    /// operation is unsigned.
    private func authenticate(
        _ request: borrowing HTTPRequest, for endpoint: Endpoint, _ exchange: Exchange, on eventLoop: any EventLoop
    )
        throws(Refusal) -> Call
    {
        let now = services.now()
        if endpoint.operation.isUnsigned {
            guard request.bodyByteCount <= Self.unsignedByteCountMax else {
                throw .refused(
                    APIError(.serialization, "The request is longer than \(Self.unsignedByteCountMax) bytes."))
            }
            return Call(request, from: .anonymous, to: endpoint, at: now, on: eventLoop, services)
        }
        var principal: Principal
        do throws(AuthenticationFailure) {
            principal = try request.withBytes { bytes throws(AuthenticationFailure) in
                try endpoint.verifier.verify(request.layout, in: bytes, now: now.millisecondsSince1970)
            }
        } catch {
            let signer = try failoverVerifiers.verify(request, for: endpoint, after: error, at: now, services)
            principal = signer.principal
            exchange.signedRegion = signer.region
        }
        if request.connection.caller == nil { request.connection.setCaller(CallerShare(of: principal)) }
        return Call(request, from: principal, to: endpoint, at: now, on: eventLoop, services, exchange: exchange)
    }

    /// Parses the body of a JSON or Query request, and continues with ``parseAndRun(_:_:input:)``.
    private func parseBody(_ body: RawSpan, _ call: inout Call, _ exchange: Exchange) -> PendingResponse {
        parseAndRun(&call, exchange) { service throws(APIError) in
            try service.format.read(body, secretMembers: service.secretMembers)
        }
    }

    /// Parses, authorizes and runs an upload. The ``UploadedMember`` stays undecoded until the operation runs, which is
    /// only after authorization.
    private func parseUpload(
        _ upload: Upload, of request: borrowing HTTPRequest, _ call: inout Call, _ exchange: Exchange
    )
        -> PendingResponse
    {
        do throws(APIError) {
            guard let rest = call.endpoint.restOperation, let kind = rest.uploadedMember else {
                throw APIError.bodyTooLarge
            }
            guard !upload.isDropped else {
                // The retry gets priority only if the caller may upload to at least one function.
                let rights = try services.authorizer.permissions(of: call)
                if let hash = request.layout.bodyHash,
                    call.principal.isRoot
                        || !rights.policies.allowedResourcePrefixes(of: call.endpoint.policyAction).isEmpty
                {
                    droppedUploads.add(Digest(bytes32: hash.span.bytes), byteCount: upload.byteCount)
                }
                throw APIError.noMemoryForUpload
            }
            let (member, remainingBody) = try kind.split(upload)
            call.uploadedMember = member
            return parseAndRun(&call, exchange) { service throws(APIError) in
                rest.input(
                    of: request,
                    body: try ServiceProtocol.rest.members(
                        of: remainingBody.bytes, secretMembers: service.secretMembers))
            }
        } catch {
            return finish(.failure(error), exchange, on: call.eventLoop)
        }
    }

    /// Validates the input, waits for the read barrier if the call is a read, and continues with ``run(_:_:_:)``.
    private func parseAndRun(_ call: inout Call, _ exchange: Exchange, input: (Service) throws(APIError) -> JSONValue)
        -> PendingResponse
    {
        do throws(APIError) {
            let task = try call.endpoint.operation.parseInput(try input(call.endpoint.service), &call)
            call.resource = task.resource
            exchange.resource = task.resource
            guard call.endpoint.isSynchronousRead, !call.state.isCurrent else { return run(task, call, exchange) }
            // Nothing uses the call until the barrier has passed, so it can be marked current now. This saves each read
            // a future of its own.
            call.state.isCurrent = true
            return .resumeAfter(services.state.readBarrier(on: call.eventLoop)) { [self, call] failure in
                if let failure {
                    finish(.failure(failure), exchange, on: call.eventLoop)
                } else {
                    run(task, call, exchange)
                }
            }
        } catch {
            return finish(.failure(error), exchange, on: call.eventLoop)
        }
    }

    /// Authorizes and runs the call, and continues with ``finish(_:on:after:)``.
    private func run(_ task: PreparedCall, _ call: Call, _ exchange: Exchange) -> PendingResponse {
        finish(exchange, on: call.eventLoop) {
            try call.requireClusterNotSuperseded()
            return try services.schedule(task, call)
        }
    }

    /// Runs `step`, waits for its reply, and continues with ``finish(_:_:on:)``. A write resumes here with its outcome.
    private func finish(_ exchange: Exchange, on eventLoop: any EventLoop, after step: () throws -> Reply<ByteBuffer>)
        -> PendingResponse
    {
        do {
            switch try step() {
            case .now(let body): return finish(.success(body), exchange, on: eventLoop)
            case .afterWrite(let write, let resume):
                return .resumeAfterEvent(write) { [self] in finish(exchange, on: eventLoop, after: resume) }
            case .later(let future):
                let promise = eventLoop.makePromise(of: HTTPResponse.self)
                future.whenComplete { [self] in promise.succeed(with: finish($0, exchange, on: eventLoop)) }
                return .later(promise.futureResult)
            }
        } catch {
            return finish(.failure(error), exchange, on: eventLoop)
        }
    }

    /// Completes a request; every path ends here. The audit record is on disk, in the trail or in the log, before the
    /// response is sent.
    private func finish(_ result: Result<ByteBuffer, any Error>, _ exchange: Exchange, on eventLoop: any EventLoop)
        -> PendingResponse
    {
        var result = result
        // While the state is not trusted, the operation may have ignored a failed read.
        if let error = store.isTrusted ? exchange.overdueError : .stateDamaged {
            if case .success(let body) = result { HTTPResponse(status: 200, body: body).wipe() }
            result = .failure(error)
        }
        if let failover = exchange.failover, case .json = exchange.format {
            result = result.map(failover.rewritingARNs).mapError(failover.explainingReplicaWrite)
        }
        if case .success(let body) = result, !exchange.reserveMemory(forResponse: body, in: services.admission) {
            HTTPResponse(status: 200, body: body).wipe()
            result = .failure(APIError.throttled)
        }
        if case .success(let body) = result, exchange.endpoint?.operation.isEmptyPoll(body) == true {
            // An empty poll may still have changed the state, by ending work that cannot be run.
            exchange.isEmptyPoll = exchange.audit?.isPendingInState != true
        }
        guard let recorder = services.recorder, !exchange.isEmptyPoll else { return .now(response(result, exchange)) }
        if exchange.audit == nil {
            guard recorder.trail.recording.isRecordingCalls else { return .now(response(result, exchange)) }
            exchange.audit = recorder.beginRecordLate(exchange, services)
        }
        let refusal: Refusal? = if case .failure(let error) = result { Refusal(error) } else { nil }
        guard let auditWrite = recorder.endRecord(exchange, refusal, services, on: eventLoop) else {
            return .now(response(result, exchange))
        }
        let hasPendingRecord = refusal == nil && exchange.audit?.isPendingInState == true
        // Release the record's memory for the next call while this one waits for the disk.
        exchange.audit = nil
        exchange.resource = .any
        return .after(auditWrite) { [self, result] isWritten in
            if isWritten, hasPendingRecord { recorder.addReceipt(exchange) }
            if isWritten || !recorder.trail.isStrict { return response(result, exchange) }
            if case .success(let body) = result { HTTPResponse(status: 200, body: body).wipe() }
            return response(.failure(APIError.auditUnavailable), exchange)
        }
    }

    private func response(_ result: Result<ByteBuffer, any Error>, _ exchange: Exchange) -> HTTPResponse {
        // The connection counts the response from here on.
        exchange.memory = nil
        var response: HTTPResponse
        var error: String?
        switch result {
        case .success(let body):
            response =
                exchange.endpoint?.restOperation?.response(body)
                ?? HTTPResponse(status: 200, contentType: exchange.format.contentType, body: body)
        case .failure(let failure):
            let isForSuccessor = mayHaveSuccessorsCredentials(Refusal(failure), exchange)
            let refusal = isForSuccessor ? .refused(.clusterSuperseded) : Refusal(failure)
            response = ErrorResponses.response(to: refusal, in: exchange.format, id: exchange.id)
            if isForSuccessor { response.isUnauthenticated = true }
            error = refusal.type
            // Failed unsigned calls count toward the connection's throttle delay.
            if exchange.caller == .anonymous, response.status < 500 { response.isUnauthenticated = true }
            if case .refused(let error) = refusal { report(error, of: exchange) }
        }
        response.owner = exchange
        if let failover = exchange.failover {
            response.headers += failover.responseHeaders(isFromReplica: exchange.isFromReplica)
            if error == nil { services.noteServed(exchange, as: failover) }
        }
        if let staleRead = exchange.staleRead { response.headers.append(staleRead.header) }
        updateMetrics(exchange, status: response.status, error: error)
        if logger.logLevel <= .debug { logRequest(exchange, status: response.status, error: error) }
        return response
    }

    /// A superseded cluster knows neither the new keys nor the sessions of its successor. Their holders must try the
    /// next endpoint, and not give up their credentials.
    private func mayHaveSuccessorsCredentials(_ refusal: Refusal, _ exchange: Exchange) -> Bool {
        guard case .unauthenticated = refusal, !store.servingCache.isKnownToServe,
            exchange.endpoint?.operation.worksOnOutdatedData == false
        else { return false }
        return (try? store.permissions())?.serve.hold == .superseded
    }

    // MARK: Metrics and logs

    /// Reports what operators need to know about a refusal: a hidden cause, or a throttled caller.
    private func report(_ error: APIError, of exchange: Exchange) {
        if let cause = error.hiddenCause { logHiddenCause(cause, of: exchange) }
        if error.code == .throttling, let caller = exchange.caller, let endpoint = exchange.endpoint {
            services.admission.throttledCallers.record(
                caller, action: endpoint.action, partition: services.scope.partition)
        }
    }

    /// Logs a cause that is withheld from the caller, at most once a second.
    private func logHiddenCause(_ cause: String, of exchange: Exchange) {
        guard let suppressed = hiddenCauseLogLimiter.withLock({ $0.admit("") }) else { return }
        var metadata: Logger.Metadata = [
            "operation": "\(exchange.endpoint?.operation.name ?? "-")", "cause": "\(cause)",
            "from": "\(exchange.remoteAddress?.ipAddress ?? "")",
        ]
        if suppressed > 0 { metadata["suppressed"] = "\(suppressed)" }
        logger.warning("a call was refused; the cause is withheld from the caller", metadata: metadata)
    }

    private func updateMetrics(_ exchange: Exchange, status: UInt16, error: String?) {
        let elapsed = (NIODeadline.now() - exchange.startedAt).nanoseconds
        let isPoll = exchange.isEmptyPoll || exchange.endpoint?.cost == .watch
        (exchange.endpoint?.counts ?? counters.unknownOperation).record(
            status: status, error: error, nanoseconds: isPoll ? nil : UInt64(elapsed))
    }

    /// All logged values are server-generated, so callers cannot inject text into the log.
    private func logRequest(_ exchange: Exchange, status: UInt16, error: String?) {
        let elapsed = (NIODeadline.now() - exchange.startedAt).nanoseconds
        var metadata: Logger.Metadata = [
            "request.id": "\(exchange.id)", "operation": "\(exchange.endpoint?.operation.name ?? "-")",
            "status": "\(status)",
            "duration.us": "\(elapsed / 1000)",
        ]
        if let endpoint = exchange.endpoint { metadata["service"] = "\(endpoint.service.name)" }
        if let caller = exchange.caller { metadata["caller"] = "\(caller.arn)" }
        if let address = exchange.remoteAddress?.ipAddress { metadata["from"] = "\(address)" }
        if let error { metadata["error"] = "\(error)" }
        logger.debug("request answered", metadata: metadata)
    }
}

extension EventLoopPromise<HTTPResponse> {
    func succeed(with answer: PendingResponse) {
        switch answer {
        case .now(let response): succeed(response)
        case .later(let future): future.cascade(to: self)
        case .after(let event, let makeResponse): event.whenComplete { succeed(makeResponse((try? $0.get()) ?? false)) }
        case .resumeAfter(let event, let next): event.whenComplete { succeed(with: next($0.failure)) }
        case .resumeAfterEvent(let event, let next): event.whenComplete { succeed(with: next()) }
        }
    }
}
