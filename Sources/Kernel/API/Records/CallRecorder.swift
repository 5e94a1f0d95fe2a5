internal import Access
package import AuditRecords
package import AuditTrail
internal import HTTPServer
internal import NIOCore
internal import State
internal import Synchronization
internal import Threads

/// Makes the records of calls. Safe from any thread.
package final class CallRecorder: Sendable {
    private struct Strangers {
        static let addressesMax = 16

        var errors: [String: Int] = [:]
        var addresses: Set<String> = []
    }

    private static let userAgentByteCountMax = 1_024

    package let trail: Trail
    package let cluster: any ClusterTrails
    private let strangers = Mutex(Strangers())
    private let shares: Mutex<RefusalShares>
    /// What each record of a caller says of that caller. The principal is held, so that no other one gets its address.
    private let callers = SharedCache<ObjectIdentifier, (principal: Principal, fields: AuditFields)>(countMax: 4_096)
    private let batchers = PerLoop<RecordBatcher>()

    package init(_ trail: Trail, keeping retention: Retention, cluster: any ClusterTrails) {
        (self.trail, self.cluster) = (trail, cluster)
        shares = Mutex(RefusalShares(of: retention))
    }

    /// Calls beyond their share of the trail, since the process began.
    package var countedCallCount: Int { shares.withLock { $0.countedTotal } }

    /// Who asks for what.
    func begin(_ call: Call, _ request: borrowing HTTPRequest) -> OpenRecord {
        var fields = AuditFields(capacity: 960)
        fields.add(call.endpoint.auditFields)
        fields.add(self.fields(of: call.principal, in: call.services))
        fields.add(.address, call.source?.addressText)
        request.withHeader("user-agent") { fields.add(.userAgent, utf8: $0.extracting(first: Self.userAgentByteCountMax)) }
        return OpenRecord(AuditRecord(fields, at: call.millisecond, request: AuditID(high: request.id.high, low: request.id.low)))
    }

    private func fields(of caller: Principal, in services: Services) -> AuditFields {
        if let known = callers.value(for: ObjectIdentifier(caller)) { return known.fields }
        var fields = AuditFields()
        fields.add(caller: caller, in: services.scope)
        if let signIn = caller.session?.signIn, let person = try? services.identities.person(behind: signIn) { fields.add(otherNames: person.names) }
        callers.insert((caller, fields), for: ObjectIdentifier(caller))
        return fields
    }

    /// The same for a call that was under way when the recording began. Its parameters are not known any more.
    ///
    /// - Returns: Nil if nobody knows who asks.
    func beginLate(_ exchange: Exchange, _ services: Services) -> OpenRecord? {
        guard let endpoint = exchange.endpoint, let caller = exchange.caller else { return nil }
        var fields = endpoint.auditFields
        fields.add(caller: caller, in: services.scope)
        fields.add(.address, exchange.source?.addressText)
        fields.add(.detail, "beganBeforeRecording=true")
        let request = AuditID(high: exchange.id.high, low: exchange.id.low)
        return OpenRecord(AuditRecord(fields, at: services.now().millisecondsSince1970, request: request))
    }

    /// Adds what came of the call, and hands its record to the trail.
    ///
    /// - Returns: Whether it is on disk. Nil for a request that is only counted: a stranger's, or one beyond its ``RefusalShares``.
    func end(_ exchange: Exchange, _ refusal: Refusal?, _ services: Services, on eventLoop: any EventLoop) -> EventLoopFuture<Bool>? {
        guard let open = exchange.audit, open.record.fields.has(.callerType) else {
            countStranger(refusal?.type ?? "", from: exchange.source?.ipAddress)
            return nil
        }
        open.add { fields in
            // A caller who was refused may look its record up, and must not learn from it whether the resource exists.
            fields.add(exchange.resource, in: services.scope, lookingInto: refusal == nil ? services.state.store : nil)
            if case .refused(let error) = refusal { fields.add(error, in: exchange.format) } else { fields.add(.outcome, AuditOutcome.ok.rawValue) }
            exchange.endpoint?.operation.finish(&fields)
        }
        var record = open.record
        if !open.isOwed, Self.needsNoRight(exchange, refusal, record.fields) {
            record.fields = record.fields.shortened(to: Self.byteCountMax)
            guard shares.withLock({ $0.admits(record.fields) }) else { return nil }
        }
        guard eventLoop.inEventLoop else { return trail.append(record, on: eventLoop) }
        return batchers.value(of: eventLoop) { RecordBatcher(for: trail, on: eventLoop) }.append(record)
    }

    /// Counts a request whose caller is not proved.
    ///
    /// - Parameter error: From a closed set.
    package func countStranger(_ error: String, from address: @autoclosure () -> String?) {
        strangers.withLock { strangers in
            strangers.errors[error, default: 0] += 1
            if strangers.addresses.count < Strangers.addressesMax, let address = address() { strangers.addresses.insert(address) }
        }
    }

    /// Whether a refusal outside the API's calls gets a record of its own. Otherwise it is counted.
    package func admits(refusal fields: AuditFields) -> Bool { shares.withLock { $0.admits(fields) } }

    /// Whether a caller without any right could have made this call, and got as much from it. A fault of the server's may hide a write.
    private static func needsNoRight(_ exchange: Exchange, _ refusal: Refusal?, _ fields: AuditFields) -> Bool {
        guard refusal == nil else { return fields[.outcome] != AuditOutcome.unknown.rawValue && !fields.has(.versionRead) }
        return exchange.endpoint?.operation.needsNoRight(fields) ?? false
    }

    /// In the record of such a call: room for the longest ARN, and for the sentence that refuses it. Parameters have their own limit.
    private static func byteCountMax(of field: AuditField) -> Int {
        switch field {
        case .parameters: .max
        case .errorMessage: 1_024
        case .userAgent: 384
        default: 600
        }
    }

    /// The record of a call that has changed the state, and has succeeded, is on disk.
    func didRecord(_ exchange: Exchange) { trail.receipts.add(AuditID(high: exchange.id.high, low: exchange.id.low)) }

    /// The records about requests that were only counted since the last time. Call it once a second.
    package func takeCounted() -> [AuditFields] { shares.withLock { $0.takeCounted() } + [takeStrangers()].compactMap { $0 } }

    /// One record's worth about all requests without a proved caller since the last time; nil if there were none.
    private func takeStrangers() -> AuditFields? {
        let seen = strangers.withLock { exchange(&$0, with: Strangers()) }
        guard !seen.errors.isEmpty else { return nil }
        var fields = AuditFields(
            .read, "UnidentifiedRequests",
            ["count": "\(seen.errors.values.reduce(0, +))", "addresses": seen.addresses.sorted().joined(separator: " ")])
        for (error, count) in seen.errors.sorted(by: <) { fields.add(.detail, "\(error)=\(count)") }
        fields.add(.callerType, "Unknown")
        return fields.with(.failed)
    }
}

extension APIError {
    static let unrecorded = APIError(
        .serviceUnavailable, "This node cannot write its audit trail, and answers no calls until it can. Try another node.")
}
