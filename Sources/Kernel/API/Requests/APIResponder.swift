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

/// AWS's services behind the HTTP front. Every request takes one path: route, identify, authorize, perform, finish.
///
/// The order of checks is that of sigv4.md section 4 with its deviation (a): what costs nothing comes first (method, content type, target,
/// a look at the body's first and last byte), then the signature on the bytes as received, and only for callers who are known the members
/// and the operation. A call that nobody signs brings a token in its place, and has a shorter limit.
///
/// Safe from any event loop.
package final class APIResponder: Responder {
    private let router: Router
    private let services: Services
    private let store: StateStore
    private let counters: RequestCounters
    private let mismatches: SignatureMismatches
    private let droppedUploads = DroppedUploads()
    private let hiddenCauses = Mutex(RateLimiter())
    private let logger: Logger

    /// - Parameters:
    ///   - counters: Count every request.
    ///   - knownHosts: The names by which clients can reach this node, for the log.
    ///   - logger: Gets one line per request, at debug level.
    ///   - verifier: Makes what checks the signatures for a service, by its signing name.
    package init(
        services: Services, counters: RequestCounters? = nil, knownHosts: @escaping @Sendable () -> [String] = { [] }, logger: Logger,
        verifier: (String) -> RequestVerifier
    ) {
        let counters = counters ?? RequestCounters(services: services.offered)
        router = Router(services, counters: counters, verifier: verifier)
        self.services = services
        store = services.state.store
        self.counters = counters
        mismatches = SignatureMismatches(knownHosts: knownHosts, logger: logger)
        self.logger = logger
    }

    /// Answers one request. Reads are answered at once where the log lets them and no write to what they read is on its way; writes when
    /// they are durable.
    package func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> Answer {
        let exchange = Exchange(request)
        do throws(Refusal) {
            let endpoint = try router.route(request)
            exchange.endpoint = endpoint
            var call = try identify(request, for: endpoint, on: eventLoop)
            exchange.caller = call.principal
            exchange.staleRead = call.staleRead
            if let recorder = services.recorder, recorder.trail.recording.coversCalls {
                exchange.audit = recorder.begin(call, request)
                call.state.audit = exchange.audit
                guard !recorder.trail.refusesCalls else { throw .refused(.unrecorded) }
            }
            let quota = endpoint.cost == .watch ? services.longPollQuota : services.quota
            guard quota.admits(call.principal, at: call.now) else { throw .refused(.throttled) }
            services.uses.note(call)
            if let upload = request.upload { return perform(upload, of: request, &call, exchange) }
            if let rest = endpoint.rest {
                return perform(&call, exchange) { service throws(APIError) in
                    rest.input(of: request, body: try rest.members(of: request, secretMembers: service.secretMembers))
                }
            }
            return request.withBody { perform($0, &call, exchange) }
        } catch {
            if case .unidentified(.signatureMismatch) = error { mismatches.report(request) }
            return finish(.failure(error), exchange, on: eventLoop)
        }
    }

    package func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)? {
        guard let endpoint = try? router.route(head) else { return nil }
        var layout = head.layout
        let now = services.now().millisecondsSince1970
        for hash in droppedUploads.hashes(ofByteCount: bodyByteCount) {
            layout.bodyHash = hash.bytes
            guard let caller = head.withBytes({ try? endpoint.verifier.verify(layout, in: $0, now: now) }) else { continue }
            return services.admission.turnWithoutWaiting(.upload, for: Share(of: caller))
        }
        return nil
    }

    package func takesUpload(at path: RawSpan) -> Bool { router.takesUpload(at: path) }

    package func response(to failure: HTTPFailure) -> HTTPResponse { ErrorBody.response(to: failure) }

    // MARK: The steps

    /// Longest request that is read for somebody who has not signed it, in bytes: the longest token and session policy, with each character escaped.
    private static let unsignedByteCountMax = 131_072

    /// Who signed the request. What it says is believed from here on, unless nobody has to sign it.
    private func identify(_ request: borrowing HTTPRequest, for endpoint: Endpoint, on eventLoop: any EventLoop) throws(Refusal) -> Call {
        let now = services.now()
        if endpoint.operation.isUnsigned {
            guard request.bodyByteCount <= Self.unsignedByteCountMax else {
                throw .refused(APIError(.serialization, "The request is longer than \(Self.unsignedByteCountMax) bytes."))
            }
            return Call(request, from: .anonymous, to: endpoint, at: now, on: eventLoop, services)
        }
        do throws(AuthenticationFailure) {
            let principal = try request.withBytes { bytes throws(AuthenticationFailure) in
                try endpoint.verifier.verify(request.layout, in: bytes, now: now.millisecondsSince1970)
            }
            return Call(request, from: principal, to: endpoint, at: now, on: eventLoop, services)
        } catch {
            throw .unidentified(error)
        }
    }

    /// Reads what is asked for, and carries it out for a caller who may.
    private func perform(_ body: RawSpan, _ call: inout Call, _ exchange: Exchange) -> Answer {
        perform(&call, exchange) { service throws(APIError) in try service.format.read(body, secretMembers: service.secretMembers) }
    }

    /// The same for a long body. Everything but its ``UploadedMember`` is read; that is left for the operation, which runs only for a caller who may.
    private func perform(_ upload: Upload, of request: borrowing HTTPRequest, _ call: inout Call, _ exchange: Exchange) -> Answer {
        do throws(APIError) {
            guard let rest = call.endpoint.rest, let kind = rest.uploadedMember else { throw APIError.bodyTooLarge }
            guard !upload.isDropped else {
                // Only a caller who may upload to some function gets priority for the retry.
                let rights = try services.authorizer.rights(of: call)
                if let hash = request.layout.bodyHash, call.principal.isRoot || !rights.policies.reach(of: call.endpoint.right).isEmpty {
                    droppedUploads.add(Digest(bytes32: hash.span.bytes), byteCount: upload.byteCount)
                }
                throw APIError.noMemoryForUpload
            }
            let (member, others) = try kind.split(upload)
            call.uploadedMember = member
            return perform(&call, exchange) { service throws(APIError) in
                rest.input(of: request, body: try WireFormat.rest.members(of: others.bytes, secretMembers: service.secretMembers))
            }
        } catch {
            return finish(.failure(error), exchange, on: call.eventLoop)
        }
    }

    private func perform(_ call: inout Call, _ exchange: Exchange, input: (Service) throws(APIError) -> JSONValue) -> Answer {
        do throws(APIError) {
            let task = try call.endpoint.operation.prepare(try input(call.endpoint.service), call)
            call.resource = task.resource
            exchange.resource = task.resource
            guard call.endpoint.isSynchronousRead, !call.state.isCurrent else { return perform(task, call, exchange) }
            // Nothing sees the call before the barrier is passed. So a read needs no future of its own.
            call.state.isCurrent = true
            return .behind(services.state.barrier(on: call.eventLoop)) { [self, call] failure in
                if let failure { finish(.failure(failure), exchange, on: call.eventLoop) } else { perform(task, call, exchange) }
            }
        } catch {
            return finish(.failure(error), exchange, on: call.eventLoop)
        }
    }

    private func perform(_ task: PreparedCall, _ call: Call, _ exchange: Exchange) -> Answer {
        do throws(APIError) {
            switch try services.perform(task, call) {
            case .now(let body): return finish(.success(body), exchange, on: call.eventLoop)
            case .later(let future):
                let eventLoop = future.eventLoop
                let promise = eventLoop.makePromise(of: HTTPResponse.self)
                future.whenComplete { [self] in promise.succeed(with: finish($0, exchange, on: eventLoop)) }
                return .later(promise.futureResult)
            }
        } catch {
            return finish(.failure(error), exchange, on: call.eventLoop)
        }
    }

    /// The only way out of a request: here everything about it is known. Its record is on disk before its answer leaves.
    private func finish(_ result: Result<ByteBuffer, any Error>, _ exchange: Exchange, on eventLoop: any EventLoop) -> Answer {
        let result = store.isTrusted ? result : withheld(result)
        if case .success(let body) = result, exchange.endpoint?.operation.isEmptyPoll(body) == true {
            // A poll may have changed the state all the same, by ending work that cannot be run.
            exchange.isEmptyPoll = exchange.audit?.isOwed != true
        }
        guard let recorder = services.recorder, !exchange.isEmptyPoll else { return .now(response(result, exchange)) }
        if exchange.audit == nil {
            guard recorder.trail.recording.coversCalls else { return .now(response(result, exchange)) }
            exchange.audit = recorder.beginLate(exchange, services)
        }
        let refusal: Refusal? = if case .failure(let error) = result { Refusal(error) } else { nil }
        guard let written = recorder.end(exchange, refusal, services, on: eventLoop) else { return .now(response(result, exchange)) }
        let isOwed = refusal == nil && exchange.audit?.isOwed == true
        // The record's memory is free for the next call while this one waits.
        (exchange.audit, exchange.resource) = (nil, .any)
        return .after(written) { [self] isWritten in
            if isWritten, isOwed { recorder.didRecord(exchange) }
            if isWritten || !recorder.trail.isStrict { return response(result, exchange) }
            if case .success(let body) = result { HTTPResponse(status: 200, body: body).wipe() }
            return response(.failure(APIError.unrecorded), exchange)
        }
    }

    /// Replaces every answer with a 503 while the state is not trusted, since a step may have ignored a failed read.
    private func withheld(_ result: Result<ByteBuffer, any Error>) -> Result<ByteBuffer, any Error> {
        if case .success(let body) = result { HTTPResponse(status: 200, body: body).wipe() }
        return .failure(APIError.stateDamaged)
    }

    private func response(_ result: Result<ByteBuffer, any Error>, _ exchange: Exchange) -> HTTPResponse {
        var response: HTTPResponse
        var error: String?
        switch result {
        case .success(let body):
            response = exchange.endpoint?.rest?.response(body) ?? HTTPResponse(status: 200, contentType: exchange.format.contentType, body: body)
        case .failure(let failure):
            let refusal = Refusal(failure)
            response = ErrorBody.response(to: refusal, in: exchange.format, id: exchange.id)
            error = refusal.type
            // Wrong tries slow a connection down.
            if exchange.caller == .anonymous, response.status < 500 { response.isFromStranger = true }
            if case .refused(let error) = refusal, let cause = error.hiddenCause { tell(cause, of: exchange) }
            if case .refused(let error) = refusal, error.code == .throttling, let caller = exchange.caller, let endpoint = exchange.endpoint {
                services.admission.throttled.note(caller, action: endpoint.action, partition: services.scope.partition)
            }
        }
        if let staleRead = exchange.staleRead { response.headers.append(staleRead.header) }
        record(exchange, status: response.status, error: error)
        return response
    }

    /// Tells the operator why a call was refused, where the caller may not know it: one line a second at most.
    private func tell(_ cause: String, of exchange: Exchange) {
        guard let suppressed = hiddenCauses.withLock({ $0.admit("") }) else { return }
        var metadata: Logger.Metadata = [
            "operation": "\(exchange.endpoint?.operation.name ?? "-")", "cause": "\(cause)", "from": "\(exchange.source?.ipAddress ?? "")",
        ]
        if suppressed > 0 { metadata["suppressed"] = "\(suppressed)" }
        logger.warning("a call is refused, and its caller is not told why", metadata: metadata)
    }

    /// Counts the request, and writes a line about it. Everything in that is of this server's making, so that no caller writes into the log.
    private func record(_ exchange: Exchange, status: UInt16, error: String?) {
        let taken = (NIODeadline.now() - exchange.started).nanoseconds
        let hasWaited = exchange.isEmptyPoll || exchange.endpoint?.cost == .watch
        (exchange.endpoint?.counts ?? counters.other).count(status: status, error: error, nanoseconds: hasWaited ? nil : UInt64(taken))
        guard logger.logLevel <= .debug else { return }
        var metadata: Logger.Metadata = [
            "request.id": "\(exchange.id)", "operation": "\(exchange.endpoint?.operation.name ?? "-")", "status": "\(status)",
            "duration.us": "\(taken / 1000)",
        ]
        if let endpoint = exchange.endpoint { metadata["service"] = "\(endpoint.service.name)" }
        if let caller = exchange.caller { metadata["caller"] = "\(caller.arn)" }
        if let address = exchange.source?.ipAddress { metadata["from"] = "\(address)" }
        if let error { metadata["error"] = "\(error)" }
        logger.debug("request answered", metadata: metadata)
    }
}

extension EventLoopPromise<HTTPResponse> {
    func succeed(with answer: Answer) {
        switch answer {
        case .now(let response): succeed(response)
        case .later(let future): future.cascade(to: self)
        case .after(let event, let make): event.whenComplete { succeed(make((try? $0.get()) ?? false)) }
        case .behind(let event, let next): event.whenComplete { succeed(with: next($0.failure)) }
        }
    }
}
