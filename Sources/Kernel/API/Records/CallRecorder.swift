internal import Access
package import AuditRecords
package import AuditTrail
internal import HTTPServer
internal import NIOCore
internal import State
internal import Synchronization
internal import Threads

/// Creates the audit records of API calls. Thread-safe.
package final class CallRecorder: Component {
    private struct UnauthenticatedRequests {
        static let addressesMax = 16

        var countByError: [String: Int] = [:]
        var addresses: Set<String> = []
    }

    private static let userAgentByteCountMax = 1_024

    package let trail: Trail
    package let clusterTrails: any ClusterTrails
    private let unauthenticated = Mutex(UnauthenticatedRequests())
    private let refusalQuota: Mutex<RefusalAuditQuota>
    /// Caches the audit fields that describe each caller. The principal is retained so that no other principal can
    /// reuse its address, which is the cache key.
    private let callerFieldsCache = SharedCache<ObjectIdentifier, (principal: Principal, fields: AuditFields)>(
        countMax: Principal.cachedCountMax)
    private let batchers = PerEventLoop<RecordBatcher>()

    package init(_ trail: Trail, retention: Retention, clusterTrails: any ClusterTrails) {
        self.trail = trail
        self.clusterTrails = clusterTrails
        refusalQuota = Mutex(RefusalAuditQuota(of: retention))
    }

    package func everySecond() {}

    /// The number of calls since process start that exceeded their ``RefusalAuditQuota``, and were counted instead of
    /// recorded.
    package var summarizedCallCount: Int { refusalQuota.withLock { $0.summarizedCallCount } }

    /// Starts a call's audit record with the operation, the caller, and the caller's address and user agent.
    func beginRecord(_ call: Call, _ request: borrowing HTTPRequest) -> AuditRecordBuilder {
        var fields = AuditFields(capacity: 960)
        fields.add(call.endpoint.auditFields)
        fields.add(self.fields(of: call.principal, in: call.services))
        fields.add(.address, call.remoteAddress?.addressText)
        request.withHeader("user-agent") {
            fields.add(.userAgent, utf8: $0.extracting(first: Self.userAgentByteCountMax))
        }
        return AuditRecordBuilder(
            AuditRecord(
                fields, at: call.epochMilliseconds, requestID: AuditID(high: request.id.high, low: request.id.low)))
    }

    private func fields(of caller: Principal, in services: Services) -> AuditFields {
        if let cached = callerFieldsCache.value(for: ObjectIdentifier(caller)) { return cached.fields }
        var fields = AuditFields()
        fields.add(caller: caller, in: services.scope)
        if let signIn = caller.session?.signIn, let person = try? services.identities.person(behind: signIn) {
            fields.add(otherNames: person.names)
        }
        callerFieldsCache.insert((caller, fields), for: ObjectIdentifier(caller))
        return fields
    }

    /// Starts the audit record of a call that was already running when auditing was enabled. Its parameters are no
    /// longer available.
    ///
    /// - Returns: Nil if the operation or the caller is unknown.
    func beginRecordLate(_ exchange: Exchange, _ services: Services) -> AuditRecordBuilder? {
        guard let endpoint = exchange.endpoint, let caller = exchange.caller else { return nil }
        var fields = endpoint.auditFields
        fields.add(caller: caller, in: services.scope)
        fields.add(.address, exchange.remoteAddress?.addressText)
        fields.add(.detail, "beganBeforeRecording=true")
        if let region = exchange.signedRegion ?? exchange.failover?.region.name {
            fields.add(signedRegion: exchange.signedRegion ?? services.scope.region, failoverRegion: region)
        }
        let request = AuditID(high: exchange.id.high, low: exchange.id.low)
        return AuditRecordBuilder(AuditRecord(fields, at: services.now().millisecondsSince1970, requestID: request))
    }

    /// Adds the call's outcome to its record, and appends the record to the trail.
    ///
    /// - Returns: A future that reports whether the record reached the disk. Nil if the request is only counted,
    ///   because it is unauthenticated or exceeds its ``RefusalAuditQuota``, or if the log already has its record.
    func endRecord(_ exchange: Exchange, _ refusal: Refusal?, _ services: Services, on eventLoop: any EventLoop)
        -> EventLoopFuture<Bool>?
    {
        guard let builder = exchange.audit, builder.record.fields.has(.callerType) else {
            countUnauthenticated(refusal?.type ?? "", from: exchange.remoteAddress?.ipAddress)
            return nil
        }
        builder.add { fields in
            // A refused caller may be able to read the record, and must not learn from it whether the resource exists.
            fields.add(exchange.resource, in: services.scope, resolvingIn: refusal == nil ? services.state.store : nil)
        }
        let canAnswerEarly =
            refusal == nil && builder.isPendingInFull && exchange.endpoint?.answersEarly == true && trail.recording.isOn
        builder.add { fields in
            if case .refused(let error) = refusal {
                fields.add(error, in: exchange.format)
            } else {
                fields.add(.outcome, AuditOutcome.ok.rawValue)
            }
            exchange.endpoint?.operation.finalizeAuditRecord(&fields)
        }
        var record = builder.record
        // Bypasses the batcher, so that the record is queued before the client can search for it.
        if canAnswerEarly, trail.appendWithoutWaiting(record, on: eventLoop) { return nil }
        if !builder.isPendingInState, Self.isUnprivilegedCall(exchange, refusal, record.fields) {
            record.fields = record.fields.truncated(to: Self.byteCountMax)
            guard refusalQuota.withLock({ $0.tryCharge(record.fields) }) else { return nil }
        }
        guard eventLoop.inEventLoop else { return trail.append(record, on: eventLoop) }
        return batchers.value(of: eventLoop) { RecordBatcher(for: trail, on: eventLoop) }.append(record)
    }

    /// Counts an unauthenticated request.
    ///
    /// - Parameter error: Must come from a fixed set of names, which bounds the number of counters.
    package func countUnauthenticated(_ error: String, from address: @autoclosure () -> String?) {
        unauthenticated.withLock { requests in
            requests.countByError[error, default: 0] += 1
            if requests.addresses.count < UnauthenticatedRequests.addressesMax, let address = address() {
                requests.addresses.insert(address)
            }
        }
    }

    /// Charges a refusal outside the API's request path to its quota. Returns true if the refusal gets its own audit
    /// record; otherwise it is only counted.
    package func tryChargeQuota(refusal fields: AuditFields) -> Bool { refusalQuota.withLock { $0.tryCharge(fields) } }

    /// Whether a caller without any permission could have made this call with the same result. False after a server
    /// error, which may hide a write.
    private static func isUnprivilegedCall(_ exchange: Exchange, _ refusal: Refusal?, _ fields: AuditFields) -> Bool {
        guard refusal == nil else {
            return fields[.outcome] != AuditOutcome.unknown.rawValue && !fields.has(.versionRead)
        }
        return exchange.endpoint?.operation.countsAgainstRefusalAuditQuota(fields) ?? false
    }

    /// The field size limits in the record of an unprivileged call. They fit the longest ARN and its access-denied
    /// message. Parameters have their own limit.
    private static func byteCountMax(of field: AuditField) -> Int {
        switch field {
        case .parameters: .max
        case .errorMessage: 1_024
        case .userAgent: 384
        default: 600
        }
    }

    /// Adds a receipt for a successful write whose audit record is now on disk.
    func addReceipt(_ exchange: Exchange) { trail.receipts.add(AuditID(high: exchange.id.high, low: exchange.id.low)) }

    /// Returns summary records for the requests that were only counted since the previous call. Call it once a second.
    package func takeSummaries() -> [AuditFields] {
        let refusalSummaries = refusalQuota.withLock { quota in
            quota.refill()
            return quota.takeSummaries()
        }
        return refusalSummaries + [takeUnauthenticatedSummary()].compactMap { $0 }
    }

    /// Returns one summary of all unauthenticated requests since the previous call, or nil if there were none.
    private func takeUnauthenticatedSummary() -> AuditFields? {
        let requests = unauthenticated.withLock { exchange(&$0, with: UnauthenticatedRequests()) }
        guard !requests.countByError.isEmpty else { return nil }
        var fields = AuditFields(
            .read, KernelAuditAction.unidentifiedRequests,
            [
                "count": "\(requests.countByError.values.reduce(0, +))",
                "addresses": requests.addresses.sorted().joined(separator: " "),
            ])
        for (error, count) in requests.countByError.sorted(by: <) { fields.add(.detail, "\(error)=\(count)") }
        fields.add(.callerType, "Unknown")
        return fields.with(.failed)
    }
}

extension APIError {
    static let auditUnavailable = APIError(
        .serviceUnavailable,
        "This node cannot write its audit trail, and answers no calls until it can. Try another node.")
}
