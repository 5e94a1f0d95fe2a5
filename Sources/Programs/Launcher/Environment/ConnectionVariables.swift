internal import AWSClient
internal import CommandLine
internal import Crypto
internal import SecretReader

/// The inherited variables with the cluster's address and credentials. `AWS_ENDPOINT_URL` applies to every service, so
/// it also redirects a program's calls to S3.
struct ConnectionVariables: Sendable {
    typealias Handling = RunOptions.ConnectionHandling

    private static let endpointName = AWSVariableOwnership.endpointName
    private static let caBundleName = "AWS_CA_BUNDLE"
    private static let regionNames = ["AWS_REGION", "AWS_DEFAULT_REGION"]

    /// The inherited variables that hold the cluster's region, and yield to the application's.
    let replaceableRegionNames: Set<String>
    /// Whether the inherited `AWS_*` variables belong to the program: the connection ignores them, and none of them
    /// has its address or key.
    let passesAWSVariables: Bool
    let blocksFallbackProfile: Bool
    /// Set if the program inherits credentials for a server that could not be told from the cluster.
    private(set) var unansweredWarning: String?
    private let handling: Handling?
    /// The variables with the cluster's address and CA.
    private var names: Set<String> = []
    private var credentialNames: Set<String>

    init(_ client: APIClient, source: ClientSettingsSource, handling: Handling?, keepsCredentials: Bool) async {
        let settings = client.settings
        blocksFallbackProfile = source.mayFallBackElsewhere
        self.handling = handling
        let ownership = await AWSVariableOwnership(client, source: source, keepsCredentials: keepsCredentials)
        names = ownership.endpointVariables
        passesAWSVariables = settings.isIndependentOfAWS && names.isEmpty && !ownership.isKeyOfCluster
        credentialNames = EnvironmentVariables.credentialNames.union(settings.identity.fileVariables)
        if passesAWSVariables {
            replaceableRegionNames = []
            credentialNames = credentialNames.filter { !$0.hasPrefix("AWS_") }
            unansweredWarning = ownership.unansweredSettings.min().map {
                "the server in \($0) does not answer, so the program inherits your AWS credentials; "
                    + "if that server is a node of this cluster, unset them"
            }
        } else {
            replaceableRegionNames = Set(
                Self.regionNames.filter { handling == .drop && EnvironmentVariables.text($0) == settings.region })
            if let caFile = settings.caFile, EnvironmentVariables.text(Self.caBundleName) == caFile {
                names.insert(Self.caBundleName)
            }
        }
        if case .job = settings.identity { return }
        // A profile of the cluster would send the program's calls to Conclave.
        credentialNames.formUnion(ownership.profileVariables)
        // Without the profile's name, a nested command would silently call the cluster of the fallback profile.
        if settings.isIndependentOfAWS { credentialNames.remove(EnvironmentVariables.profile) }
    }

    /// The variables that the program must not inherit.
    func hiddenNames(keepingCredentials: Bool) -> Set<String> {
        (handling == .drop ? names : []).union(keepingCredentials ? [] : credentialNames)
    }

    /// Gives the application's region to both variables, since SDKs disagree on which one counts.
    func applyRegion(to variables: inout SecretVariables) {
        guard let source = Self.regionNames.first(where: { variables.values[$0]?.count ?? 0 > 0 }) else { return }
        for name in replaceableRegionNames where variables.values[name] == nil { variables.copy(source, to: name) }
    }

    /// Returns a warning if the program inherits the cluster's address although its variables show that it uses AWS.
    ///
    /// - Parameter variables: The names of the variables that come from secrets.
    func warning(for variables: Set<String>, inheritedNames: Set<String>) -> String? {
        guard handling == nil, names.contains(Self.endpointName), !variables.contains(Self.endpointName) else {
            return nil
        }
        func has(_ words: Set<Substring>, _ name: String) -> Bool {
            !name.hasPrefix(Self.endpointName) && !words.isDisjoint(with: name.uppercased().split(separator: "_"))
        }
        let evidence =
            variables.filter { has(["AWS", "S3", "BUCKET"], $0) }.min()
            ?? inheritedNames.filter { has(["S3", "BUCKET"], $0) }.min()
        return evidence.map {
            "the program gets \($0), but inherits \(Self.endpointName), which sends its calls to S3 and other services to Conclave; "
                + "give --connection-variables drop, or keep if that is intended"
        }
    }
}
