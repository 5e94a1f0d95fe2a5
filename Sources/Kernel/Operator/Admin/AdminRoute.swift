internal import FoundationEssentials

/// One type of ``AdminRequest``, and a capability's handler for it. A route needs no running node, so even a sealed
/// node recognizes all requests.
package struct AdminRoute<Owner: Sendable>: Sendable {
    fileprivate let type: any AdminRequest.Type
    /// Parses a request line; returns nil if it is a different type of request.
    fileprivate let parse: @Sendable (Data, Owner, NodeContext) -> AdminCall?

    package init<Request: AdminRequest>(
        _ type: Request.Type, answer: @escaping @Sendable (Owner, Request) async throws -> AdminHandler.Response
    ) {
        self.init(type) { owner, request, _ in try await answer(owner, request) }
    }

    private init<Request: AdminRequest>(
        _ type: Request.Type,
        answer: @escaping @Sendable (Owner, Request, NodeContext) async throws -> AdminHandler.Response
    ) {
        self.type = type
        parse = { line, owner, node in
            Request(line: line).map { request in AdminCall(request: request) { try await answer(owner, request, node) }
            }
        }
    }

    /// Creates the route for an ``AdminQuery`` that ``AdminClient`` sends over the admin socket.
    package static func adminQuery<Query: AdminQuery>(_ type: Query.Type) -> Self {
        Self(AdminQueryRequest<Query>.self) { _, request, node in
            AdminHandler.Response(json: try await request.question.answer(for: .operator, on: node))
        }
    }
}

/// A parsed request, and its handler.
struct AdminCall: Sendable {
    let request: any AdminRequest
    let answer: @Sendable () async throws -> AdminHandler.Response
}

extension Capability {
    static var requestTypes: [any AdminRequest.Type] { adminRoutes.map { $0.type } }

    /// - Returns: Nil if the line is not one of this capability's requests.
    func parseAdminRequest(_ line: Data, on node: NodeContext) -> AdminCall? {
        Self.adminRoutes.lazy.compactMap { $0.parse(line, self, node) }.first
    }
}
