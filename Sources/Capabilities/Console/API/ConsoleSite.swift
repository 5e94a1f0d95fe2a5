internal import API
internal import ConsoleFiles
internal import HTTPServer
internal import NIOCore

/// Serves the console's files under `/console`.
///
/// The files are the same for every user and reveal nothing about the cluster except its region. The pages sign their
/// calls like any other client.
final class ConsoleSite: Site {
    private static let root = "/console"
    private static let contentTypes = [
        "html": "text/html", "css": "text/css", "js": "text/javascript", "svg": "image/svg+xml",
    ]

    /// Allows only these files to run or load. Requiring trusted types while allowing no policy to create them means
    /// that no text can become markup.
    private static let contentSecurityPolicy = """
        default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; \
        frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'
        """

    /// Security headers for every file except scripts, where they have no effect and would only add bytes; most files
    /// are scripts.
    private static let documentHeaders = [
        HTTPHeader("Content-Security-Policy", contentSecurityPolicy),
        HTTPHeader("X-Frame-Options", "DENY"),
        HTTPHeader("Referrer-Policy", "no-referrer"),
        HTTPHeader("Cross-Origin-Opener-Policy", "same-origin"),
    ]

    private static let commonHeaders = [
        HTTPHeader("X-Content-Type-Options", "nosniff"),
        HTTPHeader("Cross-Origin-Resource-Policy", "same-origin"),
        HTTPHeader("Cache-Control", "no-store"),
    ]

    private let responsesByPath: [String: HTTPResponse]

    /// - Parameter region: The cluster's region, which a browser needs before it can sign requests.
    init(region: String) {
        var responsesByPath = ["\(Self.root)/region": Self.response(region)]
        var file: UnsafePointer<ConsoleFile> = console_files()
        while let name = file.pointee.path {
            let path = "\(Self.root)/\(String(cString: name))"
            let type = Self.contentTypes.first { path.hasSuffix(".\($0.key)") }?.value
            responsesByPath[path] = Self.response(String(cString: file.pointee.text), type: type)
            file += 1
        }
        for path in [Self.root, "\(Self.root)/"] { responsesByPath[path] = responsesByPath["\(Self.root)/index.html"] }
        self.responsesByPath = responsesByPath
    }

    func everySecond() {}

    func answer(_ request: borrowing HTTPRequest, in context: SiteContext, on eventLoop: any EventLoop)
        -> PendingResponse?
    {
        if request.pathIs("/") { return Self.isFromBrowser(request) ? .now(Self.redirect) : nil }
        let method = request.method
        let path = request.path
        guard method == "GET" || method == "HEAD", path == Self.root || path.hasPrefix("\(Self.root)/") else {
            return nil
        }
        return .now(
            responsesByPath[path]
                ?? Self.response("There is no such page. The console is at \(Self.root).\n", status: 404))
    }

    /// Whether the request comes from a browser that opened the node's address. AWS's clients never ask for HTML.
    private static func isFromBrowser(_ request: borrowing HTTPRequest) -> Bool {
        (request.methodIs("GET") || request.methodIs("HEAD")) && request.query.isEmpty
            && request.header("accept")?.hasPrefix("text/html") == true
    }

    private static var redirect: HTTPResponse {
        var answer = response("The console is at \(root).\n", status: 302)
        answer.headers.append(HTTPHeader("Location", root))
        return answer
    }

    private static func response(_ text: String, type: String? = nil, status: UInt16 = 200) -> HTTPResponse {
        HTTPResponse(
            status: status, contentType: "\(type ?? "text/plain"); charset=utf-8",
            headers: type == contentTypes["js"] ? commonHeaders : commonHeaders + documentHeaders,
            body: ByteBuffer(string: text), holdsSecrets: false, isUnauthenticated: status != 200)
    }
}
