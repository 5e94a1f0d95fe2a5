internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import SecretReader

/// The inherited variables of the cluster's connection, which the program gets only on request. `AWS_ENDPOINT_URL`
/// applies to every service, so it would also redirect the program's calls to S3.
struct ConnectionVariables: Sendable {
    typealias Handling = RunOptions.ConnectionHandling

    private static let caBundleName = "AWS_CA_BUNDLE"
    private static let regionNames = ["AWS_REGION", "AWS_DEFAULT_REGION"]

    /// The variables that the program must not inherit.
    private(set) var hiddenNames: Set<String> = []
    let blocksFallbackProfile: Bool

    init(_ client: APIClient, source: ClientSettingsSource, handling: Handling, keepsCredentials: Bool) async throws {
        blocksFallbackProfile = source.mayFallBackElsewhere
        guard handling == .drop || !keepsCredentials else { return }
        let settings = client.settings
        let variable = EnvironmentVariables.text
        let ownership = try await AWSVariableOwnership(client, source: source)
        let awsNames = EnvironmentVariables.credentialNames.filter { $0.hasPrefix("AWS_") }
        let credentials = EnvironmentVariables.credentialNames.subtracting(awsNames)
            .union(settings.identity.fileVariables.filter { !settings.isIndependentOfAWS || !$0.hasPrefix("AWS_") })
            .union(ownership.credentialVariables)
        var address = ownership.endpointVariables.union([ClientSettingsSource.nodesVariable])
        // The region and the CA can be the cluster's only beside other AWS variables that are.
        if ownership.endpointVariables.union(ownership.credentialVariables).contains(where: { variable($0) != nil }) {
            if awsNames.subtracting(credentials).allSatisfy({ variable($0) == nil }) {
                address.formUnion(Self.regionNames.filter { variable($0) == settings.region })
            }
            if let file = variable(Self.caBundleName),
                file == settings.caFile && !ownership.hasOwnEndpoint || Self.hasOnlyConclaveCAs(file)
            {
                address.insert(Self.caBundleName)
            }
        }
        hiddenNames = (handling == .drop ? address : []).union(keepsCredentials ? [] : credentials)
    }

    /// Puts the application's region wherever the cluster's was, since SDKs disagree on which variable counts.
    func applyRegion(to variables: inout SecretVariables) {
        guard let source = Self.regionNames.first(where: { variables.values[$0]?.count ?? 0 > 0 }) else { return }
        for name in hiddenNames.intersection(Self.regionNames) where variables.values[name] == nil {
            variables.copy(source, to: name)
        }
    }

    /// Such a bundle verifies no other server. `ClusterAuthority` chooses the name.
    private static func hasOnlyConclaveCAs(_ file: String) -> Bool {
        let certificates = try? Certificate.bundle(pem: ClientTLS.certificates(at: file))
        return certificates?.allSatisfy { $0.commonName?.hasPrefix("Conclave ") == true } ?? false
    }
}
