internal import Requests
package import State

/// How callers hear of a capability's refusal. Each ``StateRefusal`` must conform: ``Services`` checks that at the start.
package protocol APIRefusal: StateRefusal {
    var apiError: APIError { get }
}

extension APIError {
    /// AWS's error for each refusal of the state. No `default`: a new refusal asks for its sentence.
    package init(_ failure: StoreFailure) {
        self =
            switch failure {
            // Commands of the operator, which no API call makes; an account that is gone takes its access keys along.
            case .accountNotFound, .accountAlreadyExists, .accessKeyInOtherAccount, .cluster: .internalFailure
            case .refusal(let refusal): (refusal as? any APIRefusal)?.apiError ?? .internalFailure
            // Only after many attempts: see ``APIResponder``.
            case .accessChanged: .accessChanged
            // As for `outcomeUnknown` below: whether it was executed before is not known.
            case .expired: .internalFailure
            }
    }

    init(_ failure: StateFailure) {
        self =
            switch failure {
            case .refused(let failure): APIError(failure)
            case .log(let failure): APIError(failure)
            case .storageFull: .storageFull
            case .unreadable: .stateDamaged
            }
    }

    /// What a later answer failed with.
    package init(_ error: any Error) {
        switch error {
        case let error as APIError: self = error
        case let failure as StateFailure: self.init(failure)
        default: self = .internalFailure
        }
    }

    /// What a write that did not get into the log is answered with.
    init(_ failure: ProposalFailure) {
        self =
            switch failure {
            // 503: SDKs try again, by which time there may be room. Reads go on.
            case .diskFull: APIError(.serviceUnavailable, "The storage is full. Writes are accepted again when there is space.")
            case .overloaded: .throttled
            case .stopping: APIError(.serviceUnavailable, "The server is shutting down.")
            case .needsUpgrade: APIError(.invalidRequest, "This needs a newer release on every node, and an upgrade that is not held.")
            case .unavailable: APIError(.serviceUnavailable, "The cluster has no leader at the moment. Try again.")
            case .clocksDiffer: APIError(.serviceUnavailable, "The server's clock differs from the cluster's. Try again.")
            case .stateUntrusted: .stateDamaged
            // 500: SDKs try again with the same ClientRequestToken, which finds out.
            case .outcomeUnknown: .internalFailure
            }
    }
}
