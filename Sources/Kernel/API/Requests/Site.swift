package import HTTPServer
package import NIOCore

/// A component that serves its own paths on the API port, such as web pages.
///
/// Its requests bypass the API's request path. They are not authenticated, authorized or audited unless the site does
/// that itself.
package protocol Site: Component {
    /// Handles a request. It is called on `eventLoop`, and must not block. It is never called for `POST /`.
    ///
    /// - Returns: Nil if this site does not handle the request.
    func answer(_ request: borrowing HTTPRequest, in context: SiteContext, on eventLoop: any EventLoop)
        -> PendingResponse?
}

/// The parts of the node that a ``Site`` can use.
package struct SiteContext: Sendable {
    package let services: Services
    /// The names and addresses in the certificate that is currently served to clients.
    package let knownHosts: @Sendable () -> [String]
}

/// Offers each request to the sites of all capabilities, then to the API. Safe to use from any event loop.
package final class SiteResponder: Responder {
    private let api: APIResponder
    private let context: SiteContext
    private let sites: [any Site]

    package init(fallback api: APIResponder, _ services: Services, knownHosts: @escaping @Sendable () -> [String]) {
        context = SiteContext(services: services, knownHosts: knownHosts)
        self.api = api
        sites = services.state.components(of: (any Site).self)
    }

    package func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> PendingResponse {
        if request.pathIs("/"), request.methodIs("POST") { return api.respond(to: request, on: eventLoop) }
        for site in sites {
            guard let answer = site.answer(request, in: context, on: eventLoop) else { continue }
            request.connection.pausePipeline()
            return answer
        }
        return api.respond(to: request, on: eventLoop)
    }

    package func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)? {
        api.reserveUpload(head, bodyByteCount: bodyByteCount)
    }

    package func takesUpload(at path: RawSpan) -> Bool { api.takesUpload(at: path) }

    package func response(to failure: HTTPFailure) -> HTTPResponse { api.response(to: failure) }

    package var isHealthy: Bool { api.isHealthy }

    package func interrupt(_ call: (any ResponseOwner)?) { api.interrupt(call) }

    package func response(toOverdue call: (any ResponseOwner)?) -> HTTPResponse? { api.response(toOverdue: call) }
}
