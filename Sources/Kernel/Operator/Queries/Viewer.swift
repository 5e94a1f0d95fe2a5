package import API
internal import Access
internal import NIOCore
internal import Policies
package import State

/// The caller of an ``AdminQuery``, which determines what the answer may show.
package struct Viewer: Sendable {
    /// The notice for an answer that omits data of the cluster or of other accounts.
    package static let limitNotice =
        "Only your account's data is shown. For the whole cluster, an operator runs 'conclave cluster account set ACCOUNT' on a node."

    /// Any caller on the admin socket.
    package static let `operator` = Viewer(call: nil, seesCluster: true)

    /// The API call; nil on the admin socket.
    package let call: Call?
    /// True on the admin socket, and for callers of the cluster's account.
    package let seesCluster: Bool

    /// The caller's account; nil on the admin socket.
    package var account: AccountID? { call?.account }
    /// The only account whose data the viewer sees; nil if the viewer sees all accounts.
    package var onlyAccount: AccountID? { seesCluster ? nil : account }

    package func sees(_ account: AccountID) -> Bool { seesCluster || account == self.account }

    /// Throws unless the viewer may see the whole cluster.
    ///
    /// - Parameter reason: A full sentence, which starts the error message.
    package func requireCluster(_ reason: String) throws(APIError) {
        guard !seesCluster else { return }
        throw APIError(
            .accessDenied, "\(reason) An operator names that account on a node: conclave cluster account set ACCOUNT")
    }

    /// Whether the viewer may see the details of a resource. In the viewer's own account the policies decide, even if
    /// it is the cluster's account.
    package func mayDescribe(_ arn: String) async -> Bool { await describable(among: [arn]).contains(arn) }

    func describable(among arns: [String]) async -> Set<String> {
        guard let call else { return Set(arns) }
        func isOwn(_ arn: String) -> Bool {
            arn.split(separator: ":", omittingEmptySubsequences: false).dropFirst(4).first.map(String.init)
                == call.account.description
        }
        var allowed = Set(seesCluster ? arns.filter { !isOwn($0) } : [])
        var rest = arns.filter(isOwn)[...]
        while !rest.isEmpty {
            // A batch shares one read barrier, and holds the event loop only briefly.
            let batch = rest.prefix(50)
            rest = rest.dropFirst(batch.count)
            let decisions = call.eventLoop.submit {
                batch.map { Self.permission(toDescribe: $0, call).flatMap { try? Self.decide($0, call) } }
            }
            for (arn, decision) in zip(batch, (try? await decisions.get()) ?? [])
            where (try? await decision?.value) == true { allowed.insert(arn) }
        }
        return allowed
    }

    /// Whether the viewer's own policies allow describing every resource of the same type as the first of `arns`.
    /// Always true for the operator and for root; otherwise false if `arns` is empty.
    func mayDescribeAll(like arns: [String]) -> Bool {
        guard let call, !call.principal.isRoot else { return true }
        guard let arn = arns.first, let right = Self.permission(toDescribe: arn, call),
            let rights = try? call.services.authorizer.rights(of: call),
            let resource = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false).last?.utf8
        else { return false }
        let kind = resource.prefix(resource.prefix { !":/".utf8.contains($0) }.count + 1)
        return rights.policies.isUnconditional
            && rights.policies.allowedResourcePrefixes(of: Action(right.action)).contains { kind.starts(with: $0) }
    }

    /// Whether the viewer is allowed at least one of the actions, which apply to no particular resource.
    func isAllowed(anyOf actions: [String]) -> Bool {
        guard let call else { return true }
        return actions.contains { (try? call.services.authorizer.check(.any, call).isAllowed(Action($0))) == true }
    }

    private static func permission(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)? {
        call.services.state.components(of: (any DescribedResources).self).lazy.compactMap {
            $0.permission(toDescribe: arn, call)
        }.first
    }

    private static func decide(_ permission: (action: String, resource: Resource), _ call: Call) throws(APIError)
        -> Reply<Bool>
    {
        var call = call
        // Disables auditing here, so that the call's record does not name resources that its answer omits.
        call.state.audit = nil
        call.resource = permission.resource
        return try call.services.authorizer.read(permission.action, call) { _ in .now(true) }
    }
}

/// A component that recognizes one type of resource by its ARN, for ``Viewer/mayDescribe(_:)``.
package protocol DescribedResources: Component {
    /// - Returns: The action and resource to authorize, or nil for an ARN of another type.
    func permission(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)?
}

extension Reply {
    var value: Value {
        get async throws {
            switch self {
            case .now(let value): value
            case .later(let future): try await future.get()
            }
        }
    }
}
