internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import HTTPClient

/// `conclave logout`. Unlike `aws logout`, it also revokes the session in the cluster.
package struct LogoutCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "logout", abstract: "End your session, and delete its cached credentials.",
        discussion: """
            Programs that hold the session's credentials lose access at once. The profile stays. \
            If your commands use a session of [default], it ends that one.

            Example:
              conclave logout
            """)

    private struct Outcome: Encodable {
        let profile: String
        /// Nil if the profile was not signed in.
        let endedSession: String?
    }

    @OptionGroup var options: LoginOptions

    package init() {}

    package func run() async throws {
        let (profile, source) = try await selectProfile()
        guard profile.values != nil else {
            throw CommandFailure("'\(profile.configFile)' lacks \(profile.displayName); give --profile")
        }
        guard let cache = profile.cache, let token = try await cache.read(advice: "delete it") else {
            return try show(profile, ended: nil)
        }
        guard !token.isIssuedByAWS else {
            throw CommandFailure("\(profile.displayName) is signed in to AWS; run 'aws logout'")
        }
        // Prefer the profile's endpoint to the environment's, which may name another cluster that does not know the
        // session.
        var endpoints = options.endpointUrl == nil ? try profile.endpoints() : []
        if endpoints.isEmpty { endpoints = try profile.configuredEndpoints(source) }
        let caFile = try source.caFile()
        var failure: ClientFailure?
        do throws(ClientFailure) {
            try await endpoints.firstResponse(retrying: .interactive) { endpoint async throws(ClientFailure) in
                let signInClient = try SignInClient(endpoint, caFile: caFile)
                try await signInClient.revoke(token)
                // A cluster reports success even for an unknown token, so check that this cluster issued it.
                try await signInClient.checkIssuer(token)
            }
        } catch { failure = error }
        // Delete the cached token even if revocation failed, since the user may be leaving the machine.
        try await cache.remove()
        if let failure {
            throw CommandFailure(
                "the session's file is deleted, but the session was not ended, so copies of its credentials or file work until they "
                    + "expire or an operator runs 'conclave sign-in end': \(failure)")
        }
        try show(profile, ended: cache.sessionARN)
    }

    /// Takes the profile of `conclave login`, unless other commands use a cluster's session in another one.
    private func selectProfile() async throws -> (LoginProfile, ClientSettingsSource) {
        let (own, ownSource) = try options.read()
        let source = options.settingsSource()
        let used = try LoginProfile(source)
        guard used.name != own.name, let session = await Self.clusterSession(of: used) else { return (own, ownSource) }
        if let ownSession = await Self.clusterSession(of: own), ownSession != session {
            throw CommandFailure(
                "no session was ended, since both \(used.displayName) and \(own.displayName) are signed in; "
                    + "name one with --profile")
        }
        return (used, source)
    }

    private static func clusterSession(of profile: LoginProfile) async -> String? {
        guard let cache = profile.cache, let token = try? await cache.read(advice: "delete it") else { return nil }
        return token.isIssuedByAWS ? nil : cache.sessionARN
    }

    private func show(_ profile: LoginProfile, ended session: String?) throws {
        let text =
            session.map { "Ended the session \(callerARN(ofSession: $0).asOneLine).\n" }
            ?? "The profile \(profile.name.asOneLine) is not signed in.\n"
        try CommandReport(Outcome(profile: profile.name, endedSession: session), text: text).print(as: options.format)
    }
}
