internal import API
internal import Access
internal import ByteCodec
internal import Policies
internal import Secrets
internal import State

/// The caller that set `ForceOverwriteReplicaSecret`, as policies in the replica's region see the call. It is stored
/// until the replica is created or rejected, as `format | principal | time | source address | user agent | referer`.
struct ReplicationRequester: RequestOrigin {
    private static let format: UInt8 = 1
    /// Headers are truncated to this size, since the caller controls them and each named region gets a copy.
    private static let headerBytesMax = 1_024

    /// Overwriting a secret amounts to writing or deleting it. Either permission is enough, and a Deny on any action
    /// that does either blocks it.
    private static let grantingActions = [
        Action("secretsmanager:PutSecretValue"), Action("secretsmanager:DeleteSecret"),
    ]
    private static let denyingActions = grantingActions + [Action("secretsmanager:UpdateSecret")]

    let principal: Principal
    let now: Timestamp
    let region: String
    let sourceAddress: String?
    let userAgent: String?
    let referer: String?

    func encode() -> [UInt8] {
        var bytes = [Self.format]
        bytes.write(field: principal.encode())
        bytes.write(now.millisecondsSince1970)
        bytes.write(optional: sourceAddress) { $0.write($1) }
        for header in [userAgent, referer] {
            bytes.write(optional: header) {
                $0.write(String(decoding: $1.utf8.prefix(Self.headerBytesMax), as: UTF8.self))
            }
        }
        return bytes
    }

    func canOverwrite(_ secret: ParsedSecretAttributes, _ permissions: CallerPermissions) -> Bool {
        let requestContext = RequestAttributes(call: self, permissions: permissions, resource: secret) { key in
            key == .known(.recoveryWindowInDays) ? .text("\(DeletionMode.windowDaysDefault)") : nil
        }
        func decide(_ action: Action) -> Decision {
            permissions.policies.decide(
                AccessRequest(caller: permissions.caller, action: action, resource: secret.name),
                resourcePolicy: secret.policy, context: requestContext.value)
        }
        for action in Self.denyingActions where decide(action).isForbidden { return false }
        return Self.grantingActions.contains { decide($0).isAllowed }
    }
}

extension ReplicationRequester {
    init(_ call: Call, in region: String) {
        self.init(
            principal: call.principal, now: call.now, region: region, sourceAddress: call.sourceAddress,
            userAgent: call.userAgent,
            referer: call.referer)
    }

    /// - Parameter scope: The scope of the replica's region.
    /// - Returns: Nil if `bytes` were not produced by ``encode()``.
    static func decode(_ bytes: [UInt8], in scope: ARNScope) -> ReplicationRequester? {
        try? ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) -> ReplicationRequester in
            try reader.expect(format)
            guard let principal = Principal.decode(try reader.field(), partition: scope.partition) else {
                throw .unknownValue
            }
            return ReplicationRequester(
                principal: principal, now: Timestamp(millisecondsSince1970: try reader.number()), region: scope.region,
                sourceAddress: try reader.optional { reader throws(DecodingFailure) in try reader.text() },
                userAgent: try reader.optional { reader throws(DecodingFailure) in try reader.text() },
                referer: try reader.optional { reader throws(DecodingFailure) in try reader.text() })
        }
    }
}
