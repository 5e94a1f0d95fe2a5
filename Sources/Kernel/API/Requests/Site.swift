package import HTTPServer
package import NIOCore

/// A component that answers paths of its own on the API's port, such as pages for browsers.
///
/// Its requests skip the request path: nobody is identified, authorized or recorded unless the site does that itself.
package protocol Site: Component {
    /// Called on `eventLoop`, and must not block it. It is never asked about `POST /`.
    ///
    /// - Returns: Nil for a request that is not the site's.
    func answer(_ request: borrowing HTTPRequest, in context: SiteContext, on eventLoop: any EventLoop) -> Answer?
}

/// What a ``Site`` knows of its node.
package struct SiteContext: Sendable {
    package let services: Services
    /// The names and addresses in the certificate that clients see now.
    package let knownHosts: @Sendable () -> [String]
}

/// Offers a request to the sites of all capabilities, and then to the API. Safe from any event loop.
package final class SiteResponder: Responder {
    private let api: APIResponder
    private let context: SiteContext
    private let sites: [any Site]

    package init(before api: APIResponder, _ services: Services, knownHosts: @escaping @Sendable () -> [String]) {
        context = SiteContext(services: services, knownHosts: knownHosts)
        (self.api, sites) = (api, services.state.components(of: (any Site).self))
    }

    package func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> Answer {
        if request.pathIs("/"), request.methodIs("POST") { return api.respond(to: request, on: eventLoop) }
        for site in sites {
            if let answer = site.answer(request, in: context, on: eventLoop) { return answer }
        }
        return api.respond(to: request, on: eventLoop)
    }

    package func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)? {
        api.reserveUpload(head, bodyByteCount: bodyByteCount)
    }

    package func takesUpload(at path: RawSpan) -> Bool { api.takesUpload(at: path) }

    package func response(to failure: HTTPFailure) -> HTTPResponse { api.response(to: failure) }
}
