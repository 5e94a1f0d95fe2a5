internal import Encodings
internal import HTTPServer
internal import Identities
internal import NIOCore
internal import State

/// The data shown on the role selection page.
struct RoleChoice {
    let person: String
    let roles: [SignInRole]
    let hasMore: Bool
    /// The browser's IP address.
    let address: String?
    let region: String

    /// `conclave-people`, if it is the only choice. People do not know about that role, so they are not asked.
    var impliedRole: SignInRole? { roles.count == 1 && roles[0].name == AccessGrant.roleName ? roles[0] : nil }
}

/// An HTML page of the sign-in flow, in the console's style. It contains no scripts.
struct FlowPage {
    static let commonHeaders = [
        HTTPHeader("Cache-Control", "no-store"), HTTPHeader("X-Content-Type-Options", "nosniff"),
        HTTPHeader("Referrer-Policy", "no-referrer"),
        HTTPHeader("Cross-Origin-Resource-Policy", "same-origin"),
    ]

    let title: String
    let content: Markup
    /// The CSP `form-action` sources. Browsers also apply them to the redirect that follows a form submission.
    var formAction = "'none'"

    func response(status: UInt16 = 200) -> HTTPResponse {
        let document: Markup = """
            <!doctype html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <title>\(title) · Conclave</title>
            <link rel="icon" href="/console/icon.svg">
            <link rel="stylesheet" href="/console/console.css">
            </head>
            <body translate="no">
            <main class="gate stack">
            <div class="brand"><img src="/console/icon.svg" alt="" width="28" height="28"><span>Conclave</span></div>
            <div class="card stack">
            <h1>\(title)</h1>
            \(markup: content)
            </div>
            </main>
            </body>
            </html>

            """
        let policy =
            "default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action \(formAction); frame-ancestors 'none'"
        let headers = [
            HTTPHeader("Content-Security-Policy", policy), HTTPHeader("X-Frame-Options", "DENY"),
            HTTPHeader("Cross-Origin-Opener-Policy", "same-origin"),
        ]
        return HTTPResponse(
            status: status, contentType: "text/html; charset=utf-8", headers: Self.commonHeaders + headers,
            body: ByteBuffer(string: document.html.redactingTokens),
            isUnauthenticated: status != 200)
    }

    static func redirect(to location: String, isUnauthenticated: Bool = true) -> HTTPResponse {
        let headers = commonHeaders + [HTTPHeader("Location", location)]
        return HTTPResponse(
            status: 303, contentType: "text/plain", headers: headers, isUnauthenticated: isUnauthenticated)
    }

    /// The role selection page. For a CLI it is also the confirmation page, so that a forwarded link cannot give
    /// someone else a session unnoticed.
    static func roleSelection(_ choice: RoleChoice, for authorization: OAuthAuthorizationRequest, ticket: String)
        -> FlowPage
    {
        let radioAttributes: Markup = choice.hasMore ? "" : choice.roles.count == 1 ? " required checked" : " required"
        let options = choice.roles.map { role -> Markup in
            """
            <label class="check"><input type="radio" name="role" value="\(role.arn)"\(markup: radioAttributes)>\
            <span>\(role.name) <small>Account \(role.account.description)</small></span></label>
            """
        }
        let otherRoleField: Markup =
            #"<label class="field stack">You have more roles. To use another, enter its ARN<input name="other"></label>"#
        var roleFields: Markup = """
            <fieldset class="stack"><legend>Role</legend>
            \(markup: options + (choice.hasMore ? [otherRoleField] : []))
            </fieldset>
            """
        if let role = choice.impliedRole { roleFields = #"<input type="hidden" name="role" value="\#(role.arn)">"# }
        let content: Markup = """
            \(markup: warning(for: authorization))
            <dl class="facts">
            <div><dt>Signed in as</dt><dd>\(choice.person)</dd></div>
            <div><dt>Region</dt><dd>\(choice.region)</dd></div>
            <div><dt>Your IP address</dt><dd>\(choice.address ?? "unknown")</dd></div>
            </dl>
            <form class="stack" method="post" action="\(authorization.client == .crossDevice ? FlowPath.confirmation : FlowPath.authorize)">
            <input type="hidden" name="ticket" value="\(ticket)">
            \(markup: roleFields)
            <div class="row"><button class="primary">Continue</button><button name="cancel" value="yes" formnovalidate>Cancel</button></div>
            </form>
            """
        return FlowPage(
            title: authorization.client == .console ? "Choose a role" : "Confirm the sign-in", content: content,
            formAction: authorization.loopbackOrigin.map { "'self' \($0)" } ?? "'self'")
    }

    private static func warning(for authorization: OAuthAuthorizationRequest) -> Markup {
        guard authorization.client != .console else { return "" }
        let clientLocation =
            authorization.loopbackOrigin.map { "on this computer (\($0.dropFirst("http://".count)))" }
            ?? "on another computer"
        return """
            <div class="notice stack warn"><p><strong>A command line \(clientLocation) asks to act as you.</strong></p>
            <p>Continue only if you have just run <code>aws login</code> or <code>conclave login</code> yourself. \
            If somebody sent you this link, cancel.</p></div>
            """
    }

    static func authorizationCode(_ text: String, role: String) -> FlowPage {
        let content: Markup = """
            <p>Paste this code into the command line within \(String(SignInService.codeLifetimeMilliseconds / 60_000)) minutes.</p>
            <pre id="code">\(text)</pre>
            <div class="notice stack warn"><p><strong>Give it to nobody else.</strong></p><p>It signs in as you, in the role \(role).</p></div>
            """
        return FlowPage(title: "Copy the code", content: content)
    }

    static let cancelled = FlowPage(
        title: "Sign-in cancelled", content: "<p>The command line got no access. Stop it with Ctrl-C.</p>")

    /// - Parameter authorization: Nil unless the client's request is known and its redirect URI is allowed.
    static func refusal(_ message: String, for authorization: OAuthAuthorizationRequest?, restartURL: String?)
        -> FlowPage
    {
        var links: [Markup] = restartURL.map { [#"<a href="\#($0)">Try again</a>"#] } ?? []
        if authorization?.client == .sameDevice, let location = authorization?.cancelLocation {
            links.append(#"<a href="\#(location)">Cancel the sign-in</a>"#)
        } else if authorization?.client != .crossDevice {
            links.append(#"<a href="\#(FlowPath.console)">Open the console</a>"#)
        }
        let content: Markup = """
            <div class="notice stack bad" role="alert"><p>\(message)</p></div>
            <div class="row spread">\(markup: links)</div>
            """
        return FlowPage(title: "You are not signed in", content: content)
    }
}
