internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import HTTPClient
internal import Processes

/// One run of the authorization code flow with PKCE (RFC 7636), using the AWS CLI's client IDs.
struct AuthorizationCodeFlow {
    private static let clientPrefix = "arn:aws:signin:::devtools/"

    let signInClient: SignInClient
    private let state = Base64URL.encode(SecureRandom.bytes(24))
    private let verifier = Base64URL.encode(SecureRandom.bytes(48))

    init(signInClient: SignInClient) { self.signInClient = signInClient }

    /// Signs in with a local browser, which is redirected to a loopback port with the authorization code.
    func signInWithCallback() async throws -> SignInClient.Grant {
        let callback = try await CallbackServer.start(state: state)
        let clientID = Self.clientPrefix + "same-device"
        let url = authorizationURL(clientID: clientID, redirect: callback.url)
        FileHandles.printToStandardError(
            "Sign in at this address. If your browser is on another machine, run the command again with --remote.\n\n\(url)\n"
        )
        Self.openBrowser(at: url)
        return try await redeem(try await callback.waitForRedirect(), clientID: clientID, redirect: callback.url)
    }

    /// Signs in with a browser on any machine; the user pastes the authorization code into the terminal.
    func signInWithPastedCode() async throws -> SignInClient.Grant {
        let clientID = Self.clientPrefix + "cross-device"
        let redirect = signInClient.endpoint.url + "/v1/sessions/confirmation"
        FileHandles.printToStandardError(
            "Sign in at this address, on any machine:\n\n\(authorizationURL(clientID: clientID, redirect: redirect))\n\nThen paste the code here:"
        )
        guard let line = readLine() else {
            throw CommandFailure("standard input ended before a code came; run the command on a terminal")
        }
        let query = Base64.decodeIgnoringSpareBits(line.filter { !$0.isWhitespace }).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard let answer = query.flatMap({ AuthorizationResponse(query: $0[...], state: state) }) else {
            throw CommandFailure(
                "that is not the code of this sign-in; run the command again, and paste all of the new code")
        }
        return try await redeem(answer, clientID: clientID, redirect: redirect)
    }

    private func authorizationURL(clientID: String, redirect: String) -> String {
        let query: KeyValuePairs = [
            "response_type": "code", "client_id": clientID, "state": state, "scope": "openid", "redirect_uri": redirect,
            "code_challenge_method": "SHA-256",
            "code_challenge": Base64URL.encode(SHA256.hash(verifier.utf8.span.bytes).bytes),
        ]
        return signInClient.endpoint.url + "/v1/authorize?"
            + query.map { "\($0)=\($1.percentEncoded)" }.joined(separator: "&")
    }

    private func redeem(_ answer: AuthorizationResponse, clientID: String, redirect: String) async throws
        -> SignInClient.Grant
    {
        switch answer {
        case .code(let code):
            return try await signInClient.redeem(code, verifier: verifier, clientID: clientID, redirect: redirect)
        case .error("access_denied"): throw CommandFailure("the sign-in was cancelled in the browser")
        case .error(let name):
            throw CommandFailure("the sign-in failed with '\(name.prefix(64))'; run the command again")
        }
    }

    /// Best effort: if no browser opens, the user can still copy the printed URL.
    private static func openBrowser(at url: String) {
        let hasDesktop = ["DISPLAY", "WAYLAND_DISPLAY"].contains { EnvironmentVariables.text($0) != nil }
        let defaultOpener =
            EnvironmentVariables.text("WSL_DISTRO_NAME") != nil ? "wslview" : hasDesktop ? "xdg-open" : nil
        guard
            let words = (EnvironmentVariables.text("BROWSER") ?? defaultOpener)?.prefix(while: { $0 != ":" }).split(
                separator: " "), !words.isEmpty
        else { return }
        let arguments =
            words.map { String($0.replacing("%s", with: url)) } + (words.contains { $0.contains("%s") } ? [] : [url])
        let devNull = open("/dev/null", O_WRONLY | O_CLOEXEC)
        defer { close(devNull) }
        let environment = EnvironmentVariables.entries {
            !$0.hasPrefix("AWS_") && !$0.hasPrefix(EnvironmentVariables.prefix)
        }
        _ = try? ChildProcess.start(
            "/usr/bin/env", arguments, environment: environment + [nil], output: devNull, error: devNull)
    }
}

/// The authorization response that the cluster returns through the browser.
enum AuthorizationResponse: Sendable {
    case code(String)
    case error(String)

    /// Returns nil if `state` does not match this sign-in, or if the query has neither a code nor an error.
    init?(query: Substring, state: String) {
        func value(_ name: String) -> [UInt8]? {
            query.split(separator: "&").first { $0.hasPrefix(name + "=") }?.dropFirst(name.count + 1).percentDecoded
        }
        guard let receivedState = value("state"), isEqualInConstantTime(receivedState.span.bytes, state.utf8.span.bytes)
        else { return nil }
        if let code = value("code") {
            self = .code(String(decoding: code, as: UTF8.self))
        } else if let error = value("error") {
            self = .error(String(decoding: error, as: UTF8.self).asOneLine)
        } else {
            return nil
        }
    }
}
