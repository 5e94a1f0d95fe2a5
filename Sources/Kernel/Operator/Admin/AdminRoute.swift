internal import CommandLine

/// A group of requests that are cases of one enum, and are answered by an ``AdminRoute``.
package protocol AdminRequestEnum: AdminRequest where Answer == Void {
    static var jsonWrapperKey: String? { get }
}

extension AdminRequestEnum {
    package static var path: [String] { jsonWrapperKey.map { [$0, "_0"] } ?? [] }
    package static var impact: AdminImpact { .needsConsent }
    package func answer(on node: NodeContext) async throws { throw CommandFailure.notServingYet }
}

/// A capability's handler for an ``AdminRequestEnum``.
package struct AdminRoute<Owner: Sendable>: Sendable {
    fileprivate let type: any AdminRequest.Type
    fileprivate let answer: @Sendable (any AdminRequest, Owner) async throws -> AdminHandler.Response?

    package init<Request: AdminRequestEnum>(
        _ type: Request.Type, answer: @escaping @Sendable (Owner, Request) async throws -> AdminHandler.Response
    ) {
        self.type = type
        self.answer = { request, owner in
            guard let request = request as? Request else { return nil }
            return try await answer(owner, request)
        }
    }
}

extension Capability {
    package static var adminRoutes: [AdminRoute<Self>] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    static var requestTypes: [any AdminRequest.Type] { adminRequests + adminRoutes.map { $0.type } }

    func answerByRoute(_ request: any AdminRequest) async throws -> AdminHandler.Response? {
        for route in Self.adminRoutes {
            if let response = try await route.answer(request, self) { return response }
        }
        return nil
    }
}
