package import API
internal import Access
internal import NIOCore
internal import Policies
package import State

/// Who asks a ``Look``, and so what its answer may show.
package struct Viewer: Sendable {
    /// For an answer that leaves out what belongs to the cluster or to other accounts.
    package static let limitNotice =
        "Only your account's data is shown. For the whole cluster, an operator runs 'conclave cluster account set ACCOUNT' on a node."

    /// Whoever reaches the admin socket.
    package static let `operator` = Viewer(call: nil, seesCluster: true)

    /// Nil on the admin socket.
    package let call: Call?
    /// True on the admin socket, and for callers of the cluster's account.
    package let seesCluster: Bool

    /// Nil on the admin socket.
    package var account: AccountID? { call?.account }
    /// The only account whose data the viewer sees; nil for one who sees all.
    package var onlyAccount: AccountID? { seesCluster ? nil : account }

    package func sees(_ account: AccountID) -> Bool { seesCluster || account == self.account }

    /// Refuses a viewer who does not see the cluster.
    ///
    /// - Parameter reason: A sentence.
    package func requireCluster(_ reason: String) throws(APIError) {
        guard !seesCluster else { return }
        throw APIError(.accessDenied, "\(reason) An operator names that account on a node: conclave cluster account set ACCOUNT")
    }

    /// Whether the viewer may learn details of a resource. In the viewer's own account the policies decide, also if that is the cluster's.
    package func mayDescribe(_ arn: String) async -> Bool { await describable(among: [arn]).contains(arn) }

    func describable(among arns: [String]) async -> Set<String> {
        guard let call else { return Set(arns) }
        func isOwn(_ arn: String) -> Bool {
            arn.split(separator: ":", omittingEmptySubsequences: false).dropFirst(4).first.map(String.init) == call.account.description
        }
        var allowed = Set(seesCluster ? arns.filter { !isOwn($0) } : [])
        var rest = arns.filter(isOwn)[...]
        while !rest.isEmpty {
            // A batch shares one read barrier, and holds the event loop only briefly.
            let batch = rest.prefix(50)
            rest = rest.dropFirst(batch.count)
            let decisions = call.eventLoop.submit { batch.map { Self.right(toDescribe: $0, call).flatMap { try? Self.decide($0, call) } } }
            for (arn, decision) in zip(batch, (try? await decisions.get()) ?? []) where (try? await decision?.value) == true { allowed.insert(arn) }
        }
        return allowed
    }

    /// Whether the viewer's own policies reach every resource of the kinds that these are of. False without any.
    func mayDescribeAll(like arns: [String]) -> Bool {
        guard let call, !call.principal.isRoot else { return true }
        guard let arn = arns.first, let right = Self.right(toDescribe: arn, call), let rights = try? call.services.authorizer.rights(of: call),
            let resource = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false).last?.utf8
        else { return false }
        let kind = resource.prefix(resource.prefix { !":/".utf8.contains($0) }.count + 1)
        return rights.policies.isUnconditional && rights.policies.reach(of: Action(right.action)).contains { kind.starts(with: $0) }
    }

    /// For actions on no resource in particular.
    func isAllowed(anyOf actions: [String]) -> Bool {
        guard let call else { return true }
        return actions.contains { (try? call.services.authorizer.check(.any, call).isAllowed(Action($0))) == true }
    }

    private static func right(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)? {
        call.services.state.components(of: (any DescribedResources).self).lazy.compactMap { $0.right(toDescribe: arn, call) }.first
    }

    private static func decide(_ right: (action: String, resource: Resource), _ call: Call) throws(APIError) -> Reply<Bool> {
        var call = call
        // The record of the call names no resource that its answer leaves out.
        (call.state.audit, call.resource) = (nil, right.resource)
        return try call.services.authorizer.read(right.action, call) { _ in .now(true) }
    }
}

/// A component that knows a kind of resource by its ARN, for ``Viewer/mayDescribe(_:)``.
package protocol DescribedResources: Component {
    /// - Returns: Nil for an ARN of another kind.
    func right(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)?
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
