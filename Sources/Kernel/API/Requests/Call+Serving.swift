internal import State

/// Keeps clients away from data that another cluster has replaced (regions.md R4 and R15). The refusal is a 503, so
/// that a client tries its next endpoint. A ``StaleRead`` is never refused.
extension Call {
    /// False in a cluster that serves, at the cost of three atomic loads.
    package var mayBeRefusedAsOutdated: Bool {
        !store.servingCache.isKnownToServe && staleRead == nil && !endpoint.operation.worksOnOutdatedData
    }

    func requireClusterNotSuperseded() throws(APIError) {
        guard mayBeRefusedAsOutdated, try store.runQuery({ try $0.permissions() }).serve.hold == .superseded else {
            return
        }
        throw .clusterSuperseded
    }
}

extension APIError {
    static let clusterSuperseded = APIError(
        .serviceUnavailable, "This cluster is superseded, so its data may be outdated. Call its successor.")

    static func takenOver(by region: String) -> APIError {
        APIError(
            .serviceUnavailable,
            "The standby \(region) has taken over this name from this region, so its data may be outdated. Call \(region), "
                + "or have the operator run '\(ClusterPermissions.Hold.takenOver.command())' here.")
    }
}
