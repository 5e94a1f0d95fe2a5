package import API
internal import Access
internal import Encodings
internal import NIOCore
internal import Policies
package import State

/// The caller of an ``AdminQuery``, which determines what the answer may show.
package struct Viewer: Sendable {
    /// The notice for an answer that omits data of the cluster or of other accounts.
    package static let restrictedViewNotice =
        "Only your account's data is shown. For the whole cluster, an operator runs 'conclave cluster account set ACCOUNT' on a node."

    /// Any caller on the admin socket.
    package static let `operator` = Viewer(call: nil, canSeeCluster: true)

    /// The API call; nil on the admin socket.
    package let call: Call?
    /// True on the admin socket, and for callers of the cluster's account.
    package let canSeeCluster: Bool

    /// The caller's account; nil on the admin socket.
    package var account: AccountID? { call?.account }
    /// The only account whose data the viewer sees; nil if the viewer sees all accounts.
    package var onlyAccount: AccountID? { canSeeCluster ? nil : account }

    /// The two regions of a failover call; nil for any other.
    package var failoverRegions: (answering: String, other: String)? {
        call.flatMap { call in call.failover.map { (call.region, $0.region.name) } }
    }

    package func canSee(_ account: AccountID) -> Bool { canSeeCluster || account == self.account }

    /// Throws unless the viewer may see the whole cluster.
    ///
    /// - Parameter reason: A full sentence, which starts the error message.
    package func requireClusterAccess(_ reason: String) throws(APIError) {
        guard !canSeeCluster else { return }
        throw APIError(
            .accessDenied, "\(reason) An operator names that account on a node: conclave cluster account set ACCOUNT")
    }

    /// Whether the viewer may see the details of a resource. In the viewer's own account the policies decide, even if
    /// it is the cluster's account.
    package func canDescribe(_ arn: String) async -> Bool { await describableARNs(among: [arn]).contains(arn) }

    package func describableARNs(among arns: [String]) async -> Set<String> {
        guard let call else { return Set(arns) }
        let ownAccount = call.account.description
        var allowedARNs = Set(canSeeCluster ? arns.filter { ARN($0).map { $0.account != ownAccount } ?? false } : [])
        var remainingARNs = arns.filter { ARN($0)?.account == ownAccount }[...]
        while !remainingARNs.isEmpty {
            // A batch shares one read barrier, and holds the event loop only briefly.
            let batch = remainingARNs.prefix(50)
            remainingARNs = remainingARNs.dropFirst(batch.count)
            let decisions = call.eventLoop.submit {
                batch.map { Self.permission(toDescribe: $0, call).flatMap { try? Self.authorize($0, call) } }
            }
            for (arn, decision) in zip(batch, (try? await decisions.get()) ?? [])
            where (try? await decision?.value) == true { allowedARNs.insert(arn) }
        }
        return allowedARNs
    }

    /// Whether the viewer's own policies allow describing every resource of the same type as the first of `arns`.
    /// Always false for a failover call, which reaches only some. Otherwise true for the operator and for root, and
    /// false if `arns` is empty.
    func canDescribeAll(like arns: [String]) -> Bool {
        guard failoverRegions == nil else { return false }
        guard let call, !call.principal.isRoot else { return true }
        guard let arn = arns.first, let describePermission = Self.permission(toDescribe: arn, call),
            let permissions = try? call.services.authorizer.permissions(of: call),
            let resource = ARN(arn)?.resource.utf8
        else { return false }
        let typePrefix = resource.prefix(resource.prefix { !":/".utf8.contains($0) }.count + 1)
        return permissions.policies.isUnconditional
            && permissions.policies.allowedResourcePrefixes(of: Action(describePermission.action)).contains {
                typePrefix.starts(with: $0)
            }
    }

    /// Whether the viewer is allowed at least one of the actions, which apply to no particular resource.
    package func isAllowed(anyOf actions: [String]) -> Bool {
        guard let call else { return true }
        return actions.contains { (try? call.services.authorizer.check(.any, call).isAllowed(Action($0))) == true }
    }

    private static func permission(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)? {
        call.services.state.components(of: (any DescribePermissionSource).self).lazy.compactMap {
            $0.permission(toDescribe: arn, call)
        }.first
    }

    private static func authorize(_ permission: (action: String, resource: Resource), _ call: Call) throws(APIError)
        -> Reply<Bool>
    {
        guard try call.items.includes(resource: permission.resource) else { return .now(false) }
        var call = call
        // Disables auditing here, so that the call's record does not name resources that its answer omits.
        call.state.audit = nil
        call.resource = permission.resource
        return try call.services.authorizer.read(permission.action, call) { _ in .now(true) }
    }
}

extension Viewer {
    /// The caller of an operation that shows only the caller's own account.
    package init(inAccountOf call: Call) { self.init(call: call, canSeeCluster: false) }
}

/// A component that recognizes one type of resource by its ARN, for ``Viewer/canDescribe(_:)``.
package protocol DescribePermissionSource: Component {
    /// - Returns: The action and resource to authorize, or nil for an ARN of another type.
    func permission(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)?
}
