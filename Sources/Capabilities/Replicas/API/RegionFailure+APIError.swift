package import API

extension RegionFailure: APIRefusal {
    package var apiError: APIError {
        switch self {
        case .regionNotFound(let region):
            APIError(
                .invalidParameter, "Invalid replica region. This cluster is not paired with another one for \(region).")
        case .isReplica:
            APIError(
                .invalidParameter,
                "\(APIError.replicaWritePrefix) secret. Call must be made in primary secret's region.")
        case .notReplica: APIError(.invalidParameter, "Operation not permitted on a primary/standalone secret.")
        case .isPrimary:
            APIError(
                .invalidParameter,
                "Operation not permitted on a primary secret. Call must be made in replica secret's region.")
        case .hasReplicas(let arn, let regions):
            APIError(
                .invalidParameter,
                "You can't delete secret \(arn) that still has replica regions [\(regions.joined(separator: ", "))].")
        // The next four messages are Conclave's own, because AWS's messages for these cases are not known.
        case .isAccountReplica:
            APIError(
                .invalidRequest,
                "Operation not permitted on a cross-account replica secret. Call StopReplicationToReplica first.")
        case .hasAccountReplica:
            APIError(
                .invalidRequest,
                "You can't delete a secret that has a cross-account replica. Call DisassociateCrossAccountReplica first."
            )
        case .secondAccountReplica: APIError(.limitExceeded, "A secret can have at most one cross-account replica.")
        case .notItsReplica:
            APIError(.invalidRequest, "CrossAccountReplicaARN names no cross-account replica of this secret.")
        case .valuesWithheld:
            APIError(
                .invalidRequest,
                "This standby replica has no usable counterpart of its primary's KMS key, so it cannot become "
                    + "independent. Fix the cause that 'conclave status' shows in the primary's region.")
        case .homeIs(let region): .accountIsReadOnly(homeRegion: region)
        case .tooManyReplicas:
            APIError(.limitExceeded, "You've exceeded the number of regions that a secret can be replicated to.")
        // These failures come only from operator and cross-region commands, never from an API call.
        case .ownRegion, .regionTaken, .tokenUnknown, .tokenExpired, .tokenUsed, .tooManyTokens, .sessionEnded:
            .internalFailure
        }
    }
}
