package import HTTPClient
internal import Telemetry

/// Credentials that renew themselves, for a command that may outlast them.
package actor RenewingCredentials {
    private static let renewalLeadSeconds: Int64 = 60

    private let fetcher: CredentialsFetcher
    private var credentials: AccessCredentials

    /// Fetches the initial credentials.
    package init(_ settings: ClientSettings) async throws(ClientFailure) {
        fetcher = CredentialsFetcher(settings: settings)
        credentials = try await fetcher.fetch()
    }

    package func current() async throws(ClientFailure) -> AccessCredentials {
        guard !credentials.isValid(at: WallClock.seconds + Self.renewalLeadSeconds) else { return credentials }
        credentials = try await fetcher.fetch()
        return credentials
    }
}
