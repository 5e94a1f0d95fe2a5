import ByteCodec
import Crypto
internal import Encodings
package import Secrets
package import State

/// Identifies a function within the cluster.
package struct FunctionKey: Hashable, Sendable {
    package var account: AccountID
    package var name: String

    package init(account: AccountID, name: String) {
        self.account = account
        self.name = name
    }

    /// Extracts NAME, the seventh field of `arn:aws:lambda:REGION:ACCOUNT:function:NAME`.
    package static func name(in arn: String) -> String { ARN(arn)?.resourceFields.dropFirst().first ?? "" }
}

/// Identifies one upload of a zip file, which is replicated through the log in parts.
package struct CodeID: Equatable, Sendable {
    /// When the parts are deleted, unless a function references them by then.
    var deadline: Timestamp
    var nonce: UInt64
    package var partCount: UInt16
}

extension CodeID {
    package init(partCount: UInt16, at now: Timestamp) {
        self.init(
            deadline: now.adding(milliseconds: 3_600_000), nonce: SecureRandom.identifier().low, partCount: partCount)
    }
}

/// One part of a function's zip file.
struct CodePart: StateRow {
    static let table = TableDescription.code
    static func key(_ id: CodeID, part: UInt16) -> RowKey<Self> { makeKey { $0 += id.encoded + part.encoded } }

    let content: [UInt8]

    init(content: [UInt8]) { self.content = content }
    init(from reader: inout ByteReader) throws(DecodingFailure) { content = try reader.rest() }
    func write(to bytes: inout [UInt8]) { bytes += content }
}

/// A function as stored in the replicated state. The API layer enforces Lambda's rules before it proposes a change; as
/// with IAM (``ChangeIdentities``), the state machine does not.
package struct StoredFunction: Equatable, Sendable {
    /// Replaced on every change.
    package var revision: VersionID
    /// Nil if the function is built into the runner.
    package var code: CodeID?
    /// The function's settings, policy and tags: a `LambdaFunction.Content` as JSON.
    package var content: [UInt8]

    package init(revision: VersionID, code: CodeID?, content: [UInt8]) {
        self.revision = revision
        self.code = code
        self.content = content
    }
}

/// A change to the functions of the mutation's account, or to their invocations.
package enum FunctionCommand: Equatable, Sendable {
    case putCode(CodeID, part: UInt16, [UInt8])
    /// Deletes uploaded code, unless a function references it.
    case dropUpload(CodeID)
    /// Creates, updates or deletes a function, provided that its stored revision still equals `expectedRevision`. Nil
    /// expects that no function exists; a nil function deletes it.
    case putFunction(name: String, expectedRevision: VersionID?, StoredFunction?)
    /// Queues a call of Lambda's Invoke. If `isSynchronous` is true, the caller waits for the result and looks it up by
    /// `number`.
    case invoke(function: String, number: UInt64, payload: String, isSynchronous: Bool)
    /// Assigns an invocation to a runner, if it is still unclaimed.
    case claimInvocation(InvocationKey, InvocationClaim, until: Timestamp)
    /// Reports a result. Does nothing unless `nonce` matches the current claim. For a rotation step, `secret` is named
    /// so that reads of that secret wait for the change.
    case completeInvocation(InvocationKey, nonce: UInt64, secret: SecretName?, InvocationResult)
    /// Ends an invocation whose deadline has passed at the mutation's time.
    case expireInvocation(InvocationKey)
    /// Removes an invocation whose caller has fetched the result or stopped waiting.
    case removeInvocation(InvocationKey)
    /// Ends the ``RestorePause``, for all accounts.
    case resumeAllRotations
}
