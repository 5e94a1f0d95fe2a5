package import RotationClient
package import Secrets
package import State

/// Identifies an invocation.
package struct InvocationKey: Equatable, Sendable {
    package var account: AccountID
    /// The function's name, not its ARN.
    package var function: String
    /// Unique among the invocations that currently exist. Lower numbers run first.
    package var number: UInt64

    package init(account: AccountID, function: String, number: UInt64) {
        self.account = account
        self.function = function
        self.number = number
    }
}

/// Records that a runner has claimed an invocation.
package struct InvocationClaim: Equatable, Sendable {
    /// A random value known only to the claiming runner.
    package var nonce: UInt64
    /// The idempotency token of the runner's request for work. A retry with the same token gets the same invocations.
    package var receiptID: String
    /// The runner's self-reported name.
    package var runnerName: String

    package init(nonce: UInt64, receiptID: String, runnerName: String) {
        self.nonce = nonce
        self.receiptID = receiptID
        self.runnerName = runnerName
    }
}

package struct InvocationResult: Equatable, Sendable {
    package var isError: Bool
    /// For a direct invocation, the function's JSON result. For a rotation step, a message, which may be empty.
    package var text: String
    /// The tail of the function's output, returned to a direct caller.
    package var log: String
    /// Nil for a direct invocation, below level `.v0_14`, and from a runner of release 0.13.0.
    package var sentReport: StepReport?

    /// What a rotation step has found out.
    package var report: StepReport { sentReport ?? StepReport(parsing: text, isError: isError) }

    package init(isError: Bool, text: String, log: String = "", report: StepReport? = nil) {
        self.isError = isError
        self.text = text
        self.log = log
        sentReport = report
    }
}

/// One call of a function. It is replicated state, so a runner may fetch it from one node and report to another.
package struct Invocation: Equatable, Sendable {
    package enum Purpose: Equatable, Sendable {
        /// A step of a secret's rotation, for the given version.
        case rotationStep(RotationStep, of: SecretReference, VersionID, isTest: Bool)
        /// A direct invocation through Lambda's Invoke. `isSynchronous` is true if the caller waits for the result.
        case directCall(payload: String, isSynchronous: Bool)
        /// A direct call has finished, and its caller has not fetched the result yet.
        case pendingResult(InvocationResult)
    }

    package var key: InvocationKey
    package var purpose: Purpose
    /// When the invocation expires. Nil for an unclaimed rotation step, which waits for a runner indefinitely.
    package var deadline: Timestamp?
    package var claim: InvocationClaim?
}
