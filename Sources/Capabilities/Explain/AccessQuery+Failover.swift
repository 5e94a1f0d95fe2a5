internal import API
internal import Encodings
internal import Policies
internal import State

/// Explains failover calls (regions.md R31 to R33).
extension AccessQuery {
    /// The region for which the call is signed, if the query says so.
    var requestedRegion: String? { context.first { ConditionKey($0.key) == .known(.requestedRegion) }?.value.first }

    /// Returns nil unless the query is about a failover call.
    func failover(for action: QueriedAction, of account: AccountID, _ services: Services) throws -> FailoverContext? {
        let operations = action.operations(in: services)
        // An unsigned call has no region.
        guard !operations.contains(where: { $0.operation.isUnsigned }) else { return nil }
        let arnRegion = operations.allSatisfy(\.servesFailover) ? ARN(item: resource)?.region : nil
        return try [requestedRegion, arnRegion].compactMap { region in
            try region.flatMap { try FailoverContext(region: $0, account: account, services) }
        }.first
    }
}

extension FailoverContext {
    /// Returns the local ARN for the other region's ARN of a secret or parameter, and any other text unchanged.
    func localID(of text: String) -> String {
        guard let arn = ARN(item: text), arn.region == region.name else { return text }
        return arn.inRegion(services.scope.region)
    }

    /// Returns why the call fails whatever the policies say.
    func refusal(of action: QueriedAction, on resource: QueriedResource, isViaService: Bool) throws -> APIError? {
        let operations = action.operations(in: services)
        guard isViaService || operations.allSatisfy(\.servesFailover) else {
            return refusal(ofRegionalAction: action.action.name)
        }
        guard let item = resource.item else { return nil }
        return refusal(of: item, try coverage(of: item), isWrite: operations.contains { !$0.operation.isAuditedAsRead })
    }
}

extension QueriedAction {
    fileprivate func operations(in services: Services) -> [(operation: any Operation.Type, servesFailover: Bool)] {
        services.offeredServices.flatMap { service in
            service.operations.filter { "\(service.name):\($0.action)" == action.name }
                .map { (operation: $0, servesFailover: service.failoverOperations.contains($0.name)) }
        }
    }
}

extension ARN {
    /// Nil unless `text` is the ARN of a secret or parameter.
    fileprivate init?(item text: String) {
        self.init(String(text.trimmingPrefix("ssm:")))
        guard service == "secretsmanager" || service == "ssm" else { return nil }
    }
}
