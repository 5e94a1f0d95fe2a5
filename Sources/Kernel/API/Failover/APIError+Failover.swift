package import State

extension APIError {
    /// Refuses a failover call. The code is Conclave's own, so that no tool takes it for a missing item.
    ///
    /// - Parameter reason: A clause that the name of the local region completes.
    static func regionNotServed(_ region: String, by localRegion: String, _ reason: String, advice: String) -> APIError
    {
        APIError(
            .service(ServiceErrorCode(service: "conclave", name: "RegionNotServedException")),
            "\(reason) \(localRegion), which is serving \(region)'s requests. \(advice).")
    }

    /// The start of the messages that refuse a write to a replica.
    package static let replicaWritePrefix = "Operation not permitted on a replica"
}

extension FailoverContext {
    /// Returns why a call does not reach the item; nil if it does.
    package func refusal(of item: ItemSelector, _ coverage: FailoverCoverage, isWrite: Bool) -> APIError? {
        let name = item.key.name
        switch coverage {
        case .replicated, .missing(isCreatable: true): return nil
        case .missing(isCreatable: false):
            guard isWrite else { return nil }
            guard region.isPromoted else {
                return refusal(
                    "'\(name)' cannot be written in the standby",
                    advice: Self.promotionAdvice)
            }
            return refusal(
                "No standby rule would replicate '\(name)' back from",
                advice: "Have the operator add one with 'conclave region standby add'")
        case .unrelated: return refusal("'\(name)' is a separate, unreplicated item in", advice: regionAdvice)
        case .outsideRule: return refusal("'\(name)' is not replicated to", advice: regionAdvice)
        }
    }

    /// Returns the refusal of an operation that acts on what each region has for itself.
    package func refusal(ofRegionalAction action: String) -> APIError {
        refusal("\(action) is regional, and the call reached", advice: regionAdvice)
    }

    /// The refusal of a write that names a KMS key by the other region's ARN.
    package var foreignKeyRefusal: APIError {
        refusal(
            "KMS keys are regional, and the call reached",
            advice: "Name the key by an alias that both regions have, as alias/NAME")
    }

    /// Extends the refusal of a write to a replica, which names the region that the client is already set to.
    func explainingReplicaWrite(_ error: any Error) -> any Error {
        guard region.isStandby, case .refused(let refusal) = Refusal(error), let message = refusal.message,
            message.hasPrefix(APIError.replicaWritePrefix)
        else { return error }
        return APIError(
            refusal.code,
            "\(message) The standby \(services.scope.region) is serving \(region.name)'s requests. \(Self.promotionAdvice)."
        )
    }

    private static let promotionAdvice =
        "Write in the primary, or move the DNS name there. Only if it is lost, have the operator promote the standby"

    private var regionAdvice: String {
        let local = services.scope.region
        let own = "To use \(local)'s own resources, set the client's region and ARNs to \(local) (--region \(local))"
        return region.isPromoted ? own : "Call \(region.name) directly. \(own)"
    }

    private func refusal(_ reason: String, advice: String) -> APIError {
        .regionNotServed(region.name, by: services.scope.region, reason, advice: advice)
    }
}
