internal import Requests
package import State

/// Maps a capability's refusal to the error that API callers receive. Every ``StateRefusal`` must conform; ``Services``
/// checks this at startup.
package protocol APIRefusal: StateRefusal {
    var apiError: APIError { get }
}

extension TimelineFailure: APIRefusal {
    package var apiError: APIError {
        APIError(.invalidRequest, "This cluster is superseded, and is read-only. Call must be made to its successor.")
    }
}

extension APIError {
    /// Maps each store failure to an AWS error. There is no `default`, so that a new failure must be given a message.
    package init(_ failure: StoreFailure) {
        self =
            switch failure {
            // Only operator commands cause these failures, never API calls. Deleting an account also deletes its access
            // keys.
            case .accountNotFound, .accountAlreadyExists, .accessKeyInOtherAccount, .cluster: .internalFailure
            case .refusal(let refusal): (refusal as? any APIRefusal)?.apiError ?? .internalFailure
            // The call is retried on this failure, so it reaches the caller only if all attempts fail.
            case .accessChanged: .accessChanged
            // As with `outcomeUnknown` below, it is unknown whether the write was already applied.
            case .expired: .outcomeUnknown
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

    /// Converts the error of a failed future.
    package init(_ error: any Error) {
        switch error {
        case let error as APIError: self = error
        case let failure as StateFailure: self.init(failure)
        default: self = .internalFailure
        }
    }

    /// Maps the failure to get a write into the log.
    init(_ failure: ProposalFailure) {
        self =
            switch failure {
            // 503: SDKs retry, and by then there may be space. Reads continue to work.
            case .diskFull:
                APIError(.serviceUnavailable, "The storage is full. Writes are accepted again when there is space.")
            case .overloaded: .throttled
            case .stopping: APIError(.serviceUnavailable, "The server is shutting down.")
            case .needsUpgrade:
                APIError(.invalidRequest, "This needs a newer release on every node, and an upgrade that is not held.")
            case .unavailable: APIError(.serviceUnavailable, "The cluster has no leader at the moment. Try again.")
            case .clocksDiffer:
                APIError(.serviceUnavailable, "The server's clock differs from the cluster's. Try again.")
            case .stateUntrusted: .stateDamaged
            // 500: SDKs retry with the same ClientRequestToken, which resolves whether the write was applied.
            case .outcomeUnknown: .outcomeUnknown
            }
    }
}
