internal import API
internal import AuditRecords
internal import AuditTrail
package import CommandLine
package import Crypto
internal import Encodings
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
        package var stream: AdminStream.Body?

        package init(
            error: String? = nil, body: SecretBytes? = nil, stream: AdminStream.Body? = nil
        ) {
            self.error = error?.redactingTokens
            self.body = body ?? SecretBytes(count: 0) { _ in }
            self.stream = stream
        }
    }

    static let tokenSecondsMax: Int64 = 30 * 86_400

    private let node: NodeContext
    private let requestTypes: [any AdminRequest.Type]

    package init(_ node: NodeContext, requestTypes: [any AdminRequest.Type]) {
        self.node = node
        self.requestTypes = requestTypes
    }

    /// Handles a request, and returns once it is audited. An unwritable trail does not block the request, since the
    /// operator may be trying to fix it.
    package func answer(_ line: Data, on channel: any Channel) async -> Response {
        guard let request = requestTypes.parse(line) else { return .unknownRequest }
        guard var fields = request.auditFields else { return await answer(request) }
        let caller = await LocalCaller.of(channel)
        fields.add(.callerType, "Operator")
        caller?.add(to: &fields)
        let auditRecord = AuditRecordBuilder(AuditRecord(fields, at: WallClock.now.millisecondsSince1970))
        let wasRecording = node.trail?.recording.isRecordingCalls == true
        let answer = await LocalCaller.$current.withValue(caller) {
            await AuditRecordBuilder.$current.withValue(wasRecording ? auditRecord : nil) { await self.answer(request) }
        }
        guard let trail = node.trail, wasRecording || trail.recording.isRecordingCalls else { return answer }
        auditRecord.add {
            if !$0.has(.outcome) { $0 = $0.with(answer.error == nil ? .ok : .failed) }
            $0.add(.errorMessage, answer.error)
        }
        _ = try? await trail.append(auditRecord.record, on: channel.eventLoop).get()
        return answer
    }

    private func answer(_ request: any AdminRequest) async -> Response {
        guard let (time, stalls) = AdminServer.arrival else { return await run(request) }
        // A command may prepare its first write for as long as its client waits.
        let arrival = RequestArrival(
            at: time, stalls: stalls, preparationSeconds: request.timeoutSeconds, isMultiStep: true)
        return await arrival.handle { await run(request) }
    }

    private func run<Request: AdminRequest>(_ request: Request) async -> Response {
        do {
            if node.capabilities.isEmpty, !Request.isAnsweredBeforeServing {
                guard let finding = Finding.upgradeNeeded(try await node.status()) else {
                    throw CommandFailure.notServingYet
                }
                throw CommandFailure("\(finding.text) \(node.directory.fillingIn(finding.advice))")
            }
            await node.member.node.applier.commitAppliedEntries()
            return Request.response(for: try await request.answer(on: node))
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

extension AdminHandler.Response {
    package static var unknownRequest: Self {
        Self(error: "the running node does not know this request; run the same version of conclave")
    }

    /// Creates a response whose body is what `--format json` prints.
    package init(json value: some Encodable) {
        let bytes = JSONText.bytes(value)
        self.init(body: SecretBytes(copying: bytes.span.bytes))
    }
}

extension SecretBytes {
    /// Creates the JSON answer that carries a token, which ``LocalNodeOptions/createAndPrintToken(_:)`` parses.
    package convenience init(token: SecretBytes, expiresAt: Timestamp) {
        self.init(#"{"token":""#, token, #"","expires_at":\#(expiresAt.millisecondsSince1970 / 1_000)}"#)
    }
}
