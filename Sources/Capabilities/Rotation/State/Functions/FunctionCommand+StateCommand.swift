package import AuditRecords
package import Crypto
package import LMDB
internal import Secrets
package import State

extension Command {
    static func function(_ command: FunctionCommand) -> Command { Command(command) }
}

extension FunctionCommand: StateCommand {
    package static let tags = [22]

    package var level: FeatureLevel {
        if case .completeInvocation(_, _, _, let result) = self, result.sentReport != nil {
            .v0_14
        } else {
            .oldestServed
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        switch self {
        // Authorization reads a function's policy without waiting for a commit, so the change must be committed before
        // the response.
        case .putFunction:
            CommandEffects(resource: nil, otherResources: [], permissions: .resourceAttributes, commit: .beforeResponse)
        // Expiry may end a rotation step and so change a secret. Reads wait for an uncommitted change only if its
        // command names the secret. This one does not, so it commits before the response.
        case .expireInvocation:
            CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
        case .completeInvocation(_, _, let secret, _):
            CommandEffects(resource: secret?.rawValue, otherResources: [], permissions: .unchanged, commit: .polled)
        case .invoke, .claimInvocation, .resumeAllRotations:
            CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .polled)
        case .putCode, .dropUpload, .removeInvocation: .none
        }
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        // Updating or deleting a function can revoke access, since its row holds its policy and tags, so it is allowed
        // when disk space is low. Such an update cannot store new function code, because `putCode` is still refused.
        case .putFunction(_, let expectedRevision, _): expectedRevision == nil ? nil : .policy
        case .putCode, .dropUpload, .invoke, .claimInvocation, .completeInvocation, .expireInvocation,
            .removeInvocation, .resumeAllRotations:
            nil
        }
    }

    package var requiresConfirmedTime: Bool {
        switch self {
        // The timestamp is that of the Invoke call that waited for the result, so it may be old. Removal does not
        // depend on the time.
        case .removeInvocation: false
        case .putCode, .dropUpload, .putFunction, .invoke, .claimInvocation, .completeInvocation, .expireInvocation,
            .resumeAllRotations:
            true
        }
    }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        switch self {
        case .completeInvocation(_, _, let secret, _): try transition.accessFingerprint(ofSecret: secret, in: txn)
        case .putCode, .dropUpload, .putFunction, .invoke, .claimInvocation, .expireInvocation, .removeInvocation,
            .resumeAllRotations:
            nil
        }
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
