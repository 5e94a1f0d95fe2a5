internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import HTTPClient
internal import TLS

/// The CAs against which a sign-in verifies the cluster.
enum ClusterTrust: Equatable {
    case system
    case file(String)
    /// The cluster's own CAs in PEM, which the sign-in saves for the profile.
    case downloaded(String)

    static let currentLineAdvice = "get the current 'conclave login' line from your administrator"
    private static let bundleAdvice = "give the CA that issued it with --ca-bundle, or \(currentLineAdvice)"
    private static let fingerprintAdvice =
        "it is not from the CA of --ca-fingerprint, so check the address. If your administrator confirms that the cluster has "
        + "a certificate of another CA, leave out --ca-fingerprint, and give --ca-bundle unless your system trusts that CA"

    init(caFile: String?) { self = caFile.map(Self.file) ?? .system }

    var tls: ClientTLS {
        switch self {
        case .system: ClientTLS()
        case .file(let path): ClientTLS(caPath: path)
        case .downloaded(let pem): ClientTLS(caPEM: pem)
        }
    }

    /// Accepts SHA-256 in hexadecimal, also with the colons and capitals that OpenSSL and browsers show.
    static func parseFingerprint(_ text: String) throws(InvalidValue) -> Digest {
        let digits = String(text.trimmed.lowercased().trimmingPrefix("sha256:").filter { $0 != ":" })
        guard let digest = Digest(hex: digits.utf8.span.bytes) else {
            throw InvalidValue("is not a SHA-256 fingerprint; copy all of its 64 hexadecimal digits")
        }
        return digest
    }

    /// Finds the CAs that verify a server. Until it returns, the server gets no request but that for its CAs.
    ///
    /// - Parameters:
    ///   - fingerprint: If set, only the CA that it names may verify the server.
    ///   - known: What the user trusts already, in the order to try.
    ///   - mayAsk: Whether the user may confirm a new CA on the terminal.
    static func establish(with endpoint: APIEndpoint, fingerprint: Digest?, known: [ClusterTrust], mayAsk: Bool)
        async throws(ClientFailure) -> ClusterTrust
    {
        if fingerprint == nil, case .success(let trust) = try await first(of: known, verifying: endpoint) {
            return trust
        }
        let context: TLSContext
        do { context = try .unverifiedClient() } catch { throw ClientFailure("\(error)") }
        let offered = try await endpoint.offeredCAs(context: context)
        guard !offered.isEmpty else {
            throw ClientFailure(
                "\(endpoint.url) offers no CA to verify it with; check that it is the cluster's address")
        }
        // Anybody can send a copy of the right CA, or add another one to it. So each must verify the server by itself.
        let candidates = offered.filter { fingerprint == nil || $0.sha256 == fingerprint }
        guard !candidates.isEmpty else {
            throw ClientFailure(
                "the CA of \(endpoint.url) does not match --ca-fingerprint; check the address, and \(currentLineAdvice)"
            )
        }
        // A CA outside its dates is preceded by a renewal with the same key. The fingerprint is that of the original.
        func withRenewal(_ ca: Certificate) -> ClusterTrust {
            let renewals = offered.filter {
                $0.sha256 != ca.sha256 && $0.publicKeySHA256 == ca.publicKeySHA256 && $0.isIssued(by: ca)
            }
            return .downloaded(offered.filter { $0 === ca || $0 === renewals.first }.map(\.pem).joined())
        }
        guard fingerprint == nil else {
            return try await first(of: candidates.map(withRenewal), verifying: endpoint, advice: fingerprintAdvice)
                .get()
        }
        let trust = try await first(of: candidates.map(withRenewal) + known, verifying: endpoint).get()
        if let ca = candidates.last(where: { trust == withRenewal($0) }) {
            try confirm(ca, of: endpoint, mayAsk: mayAsk)
        }
        return trust
    }

    /// Downloads all of the cluster's CAs over a verified connection. During a rotation they include the next one,
    /// and under a standby rule the other region's. Returns this value if the cluster offers none that verifies it.
    func refreshed(from endpoint: APIEndpoint) async -> ClusterTrust {
        guard let cas = try? await endpoint.offeredCAs(context: tls.context()) else { return self }
        return (try? await Self.first(of: [.downloaded(cas.map(\.pem).joined())], verifying: endpoint).get()) ?? self
    }

    /// Tries a handshake with each candidate.
    ///
    /// - Returns: The first one that verifies the server, or why the first one does not.
    /// - Throws: If the server does not answer.
    private static func first(
        of candidates: [ClusterTrust], verifying endpoint: APIEndpoint, advice: String = bundleAdvice
    )
        async throws(ClientFailure) -> Result<ClusterTrust, ClientFailure>
    {
        var failure: ClientFailure?
        for candidate in candidates {
            var tls = candidate.tls
            tls.unknownCAAdvice = advice
            do throws(ClientFailure) {
                try await HTTPSConnection.open(endpoint, tls: tls).close()
                return .success(candidate)
            } catch {
                if error.isRetryable, error.certificateError == nil { throw error }
                failure = failure ?? error
            }
        }
        return .failure(failure ?? ClientFailure("no CA verifies \(endpoint.url); give one with --ca-bundle"))
    }

    /// Does not use `Confirmation`, since its `--yes` would trust any server.
    private static func confirm(_ ca: Certificate, of endpoint: APIEndpoint, mayAsk: Bool) throws(ClientFailure) {
        guard mayAsk, isatty(STDIN_FILENO) == 1 else {
            throw ClientFailure(
                "the CA of \(endpoint.url) is not one that you trust; \(currentLineAdvice), with its --ca-fingerprint")
        }
        FileHandles.printToStandardError(
            """
            \(endpoint.url) has its own CA, with this SHA-256 fingerprint:

                \(ca.sha256.hex)

            Compare it with your administrator's. If they are the same, type 'yes':
            """)
        guard readLine()?.trimmed == "yes" else { throw ClientFailure("that was not 'yes'; nothing was changed") }
    }
}
