internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import NIOCore

/// Names the setting behind a key or region that the cluster rejects. The API's own messages are AWS's, and name
/// neither.
struct RejectionAdvice: Sendable {
    private static let regionByteCountMax = 64

    private let credentialsAdvice: String
    private let regionAdvice: String
    private let tls: ClientTLS

    init(_ source: ClientSettingsSource, tls: ClientTLS) throws(CommandFailure) {
        let resolved = try source.resolveIdentity()
        var advice = "The credentials came from \(resolved.origin)"
        if resolved.identity == .environmentVariables {
            if source.rawSetting("role-arn") != nil, (try? JobToken(source.variable, account: "")) != nil {
                advice += ", so the job's token was not used; to use it, give --job-token"
            } else if let name = source.profileWithEndpoint?.quotedName {
                advice += "; to use the profile \(name) instead, set \(EnvironmentVariables.profile)=\(name)"
            }
        }
        if case .appToken(let token) = resolved.identity {
            advice +=
                "; if its key \(token.accessKeyID) was revoked, create a new token with 'conclave access key create'"
        }
        credentialsAdvice = advice + "."
        regionAdvice = source.rawSetting("region").map { "The region \($0.text) came from \($0.origin)" } ?? ""
        self.tls = tls
    }

    /// Returns nil unless the response rejects the credentials or the region.
    func text(for response: ClientResponse, from endpoint: APIEndpoint) async -> String? {
        guard response.rejectsCredentials else { return nil }
        guard ErrorPhrase.wrongRegion.occurs(in: response.refusal) else { return credentialsAdvice }
        let region = await region(of: endpoint)
        return "\(regionAdvice); use the cluster's region\(region.map { ", \($0)" } ?? "")."
    }

    /// Asks for the region as the console does, without a signature.
    private func region(of endpoint: APIEndpoint) async -> String? {
        guard !AWSHost.isAWS(endpoint.address.host),
            let connection = try? await HTTPSConnection.open(endpoint, tls: tls, responseTimeout: .seconds(3))
        else { return nil }
        let response = try? await connection.get("/console/region", headers: [("host", endpoint.hostHeader)])
        await connection.close()
        guard let response, response.status == 200, response.body.count <= Self.regionByteCountMax else { return nil }
        return try? ClientSettings.parseRegion(response.body.withUnsafeBytes { String(decoding: $0, as: UTF8.self) })
    }
}
