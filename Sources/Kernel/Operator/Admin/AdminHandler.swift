internal import API
internal import AuditRecords
internal import AuditTrail
package import CommandLine
package import Crypto
package import FoundationEssentials
package import NIOCore
internal import Node
internal import Requests
package import State
internal import Telemetry

/// Handles a running node's ``AdminRequest``s, and records them in the audit trail. Thread-safe.
package struct AdminHandler: Sendable {
    /// A response. The body may contain a join token, and is wiped once it is written.
    package struct Response: Sendable {
        package let error: String?
        package let body: SecretBytes
        /// Runs on a dedicated thread after the rest of the response is sent. It can stream a body that is too large
        /// for memory.
        package var stream: (@Sendable (AdminStream) throws -> Void)?

        package init(
            error: String? = nil, body: SecretBytes? = nil, stream: (@Sendable (AdminStream) throws -> Void)? = nil
        ) {
            self.error = error
            self.body = body ?? SecretBytes(count: 0) { _ in }
            self.stream = stream
        }
    }

    static let tokenSecondsMax: Int64 = 30 * 86_400

    private let node: NodeContext
    private let capabilities: [any Capability]

    package init(_ node: NodeContext, capabilities: [any Capability]) {
        self.node = node
        self.capabilities = capabilities
    }

    /// Handles a request, and returns once it is audited. An unwritable trail does not block the request, since the
    /// operator may be trying to fix it.
    package func answer(_ line: Data, on channel: any Channel) async -> Response {
        guard let call = parse(line) else { return .unknownRequest }
        guard var fields = call.request.auditFields else { return await answer(call) }
        let caller = await LocalCaller.of(channel)
        fields.add(.callerType, "Operator")
        caller?.add(to: &fields)
        let auditRecord = AuditRecordBuilder(AuditRecord(fields, at: WallClock.now.millisecondsSince1970))
        let wasRecording = node.trail?.recording.isRecordingCalls == true
        let answer = await LocalCaller.$current.withValue(caller) {
            await AuditRecordBuilder.$current.withValue(wasRecording ? auditRecord : nil) { await self.answer(call) }
        }
        guard let trail = node.trail, wasRecording || trail.recording.isRecordingCalls else { return answer }
        auditRecord.add {
            if !$0.has(.outcome) { $0 = $0.with(answer.error == nil ? .ok : .failed) }
            $0.add(.errorMessage, answer.error)
        }
        _ = try? await trail.append(auditRecord.record, on: channel.eventLoop).get()
        return answer
    }

    private func parse(_ line: Data) -> AdminCall? {
        if let request = ClusterAccountRequest(line: line) {
            return AdminCall(request: request) { try await request.answer(on: node) }
        }
        guard let request = ClusterRequest(line: line) else {
            return capabilities.lazy.compactMap { $0.parseAdminRequest(line, on: node) }.first
        }
        let handler = ClusterHandler(
            node: node, removalObservers: capabilities.compactMap { $0 as? any RemovalObserver })
        return AdminCall(request: request) { try await handler.answer(request) }
    }

    private func answer(_ call: AdminCall) async -> Response {
        guard let (time, stalls) = AdminServer.arrival else { return await run(call) }
        // A command may prepare its first write for as long as its client waits.
        let arrival = RequestArrival(
            at: time, stalls: stalls, preparationSeconds: call.request.timeoutSeconds, isMultiStep: true)
        return await arrival.handle { await run(call) }
    }

    private func run(_ call: AdminCall) async -> Response {
        do {
            return try await call.answer()
        } catch ProposalFailure.unavailable where RequestArrival.current?.hasStalled == true {
            AuditRecordBuilder.current?.add { $0 = $0.with(.unknown) }
            let progress = RequestArrival.current?.hasWritten == true ? "was partly done" : "waited"
            return Response(
                error: "the node was paused while the command \(progress), and has stopped it; run it again")
        } catch ProposalFailure.stopping where node.member.lastView?.localStatus.conflictIndex != nil {
            return Response(
                error:
                    "this node's log conflicts with the leader's, so it stays out of the cluster; run the command on another node"
            )
        } catch let failure as ProposalFailure {
            AuditRecordBuilder.current?.add { $0 = $0.with(.unknown) }
            return Response(error: "\(failure)")
        } catch let error as CommandFailure {
            return Response(error: "\(error)")
        } catch {
            return Response(error: "the node cannot answer: \(error)")
        }
    }

    /// Returns the expiry time of a token that is created now.
    package static func tokenExpiry(validSeconds: Int64) throws(CommandFailure) -> Timestamp {
        guard (60...tokenSecondsMax).contains(validSeconds) else {
            throw CommandFailure("a token is valid for a minute to 30 days")
        }
        return WallClock.now.adding(milliseconds: validSeconds * 1_000)
    }
}

extension CommandFailure {
    /// Whether the node does not know the request. Released nodes say so only by this text, so it must not change.
    var isUnknownRequest: Bool { description == AdminHandler.Response.unknownRequest.error }
}

extension AdminHandler.Response {
    package static var unknownRequest: Self {
        Self(error: "the running node does not know this request; run the same version of conclave")
    }

    /// Creates a response whose body is what `--format json` prints.
    package init(json value: some Encodable) {
        let bytes = JSONText.bytes(value)
        self.init(body: SecretBytes(copying: bytes.span.bytes))
    }

    /// Creates a response that carries a token, which `LocalNodeOptions.sendAndPrint(tokenIn:)` parses.
    package init(token: SecretBytes, expiresAt: Timestamp) {
        self.init(
            body: SecretBytes(#"{"token":""#, token, #"","expires_at":\#(expiresAt.millisecondsSince1970 / 1_000)}"#))
    }
}
