import ByteCodec
import Crypto
package import Secrets
package import State

/// Name of a function within the cluster.
package struct FunctionKey: Equatable, Sendable {
    package var account: AccountID
    package var name: String

    package init(account: AccountID, name: String) { (self.account, self.name) = (account, name) }

    /// The seventh field of `arn:aws:lambda:REGION:ACCOUNT:function:NAME`.
    static func name(in arn: String) -> String {
        arn.utf8.split(separator: UInt8(ascii: ":")).dropFirst(6).first.map { String(decoding: $0, as: UTF8.self) } ?? ""
    }

    var row: ShortBytes { StateKeys.identity(account: account, Array(name.utf8)) }
}

/// Names one upload of a zip file, which goes through the log in parts.
package struct CodeID: Equatable, Sendable {
    /// The parts go then, unless a function has them.
    var deadline: Timestamp
    var nonce: UInt64
    package var partCount: UInt16

    func row(part: UInt16) -> ShortBytes {
        ShortBytes {
            $0.write(self)
            $0.write(part)
        }
    }
}

extension CodeID {
    package init(partCount: UInt16, at now: Timestamp) {
        self.init(deadline: now.adding(milliseconds: 3_600_000), nonce: SecureRandom.identifier().low, partCount: partCount)
    }
}

/// A function as the state has it. The rules of Lambda are not the state machine's, as those of IAM are not: see ``ChangeIdentities``.
package struct StoredFunction: Equatable, Sendable {
    /// Another one with each change.
    package var revision: VersionID
    /// Nil for one that is built into the runner.
    package var code: CodeID?
    package var content: [UInt8]

    package init(revision: VersionID, code: CodeID?, content: [UInt8]) { (self.revision, self.code, self.content) = (revision, code, content) }
}

/// What is done to the functions of the mutation's account, and to their invocations.
package enum FunctionCommand: Equatable, Sendable {
    case putCode(CodeID, part: UInt16, [UInt8])
    /// Unless a function has it.
    case dropUpload(CodeID)
    /// Makes, changes or removes a function that is as the proposer knew it. Nil stands for none.
    case put(name: String, known: VersionID?, StoredFunction?)
    /// Lambda's Invoke. Whoever waits for the result finds it by the number.
    case invoke(function: String, number: UInt64, payload: String, isAwaited: Bool)
    /// A runner takes an invocation, if that still waits.
    case claim(InvocationKey, InvocationClaim, until: Timestamp)
    /// Does nothing unless that claim holds. The secret of a step is named for the sake of its readers.
    case complete(InvocationKey, nonce: UInt64, secret: SecretName?, InvocationResult)
    /// Ends an invocation whose deadline has come by the mutation's time.
    case expire(InvocationKey)
    /// Its caller has the result, or waits no longer.
    case forget(InvocationKey)
    /// Ends the ``RestorePause``, for all accounts.
    case resumeAll
}
