package import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Keyring
package import TLS

/// A client's trusted CAs and its optional client certificate. The files are reread for each connection, since they may
/// have been replaced.
package struct ClientTLS: Sendable {
    package static let clusterAdvice = "is the CA bundle that of this server? A Conclave node has it in tls/ca.pem"

    /// A PEM file or a directory of them; nil to use the system's CAs.
    package var caPath: String?
    /// CA certificates that are in no file yet. They replace ``caPath``.
    private var caPEM: String?
    /// Whether the system's CAs are trusted in addition to ``caPEM``.
    private var addsSystemCAs = false
    /// The files of a client certificate.
    package var clientCertificate: (certificate: String, key: String)?
    /// The advice to show if the server's certificate was not issued by a trusted CA.
    package var unknownCAAdvice: String

    package init(caPath: String? = nil, unknownCAAdvice: String = ClientTLS.clusterAdvice) {
        self.caPath = caPath
        self.unknownCAAdvice = unknownCAAdvice
    }

    package init(caPEM: String, andSystemCAs: Bool = false, unknownCAAdvice: String = ClientTLS.clusterAdvice) {
        self.init(unknownCAAdvice: unknownCAAdvice)
        self.caPEM = caPEM
        addsSystemCAs = andSystemCAs
    }

    /// Replaces ``clusterAdvice`` if no cluster's CA has issued the server's certificate. Other advice stays.
    static func advice(_ advice: String, forIssuer issuer: String?) -> String {
        guard advice == clusterAdvice, let issuer, !isClusterCA(issuer)
        else { return advice }
        return "its issuer is '\(issuer)', not a cluster's own CA: use a CA bundle with that issuer, "
            + "or no bundle if the system trusts it"
    }

    /// `ClusterAuthority` names a CA "Conclave" and the first digits of the cluster's ID.
    private static func isClusterCA(_ issuer: String) -> Bool {
        let words = issuer.split(separator: " ")
        return words.count > 1 && words[0] == "/CN=Conclave" && words[1].count == 8 && words[1].allSatisfy(\.isHexDigit)
    }

    package func context() throws(ClientFailure) -> TLSContext {
        do {
            let caCertificates = try caPEM ?? caPath.map { try Self.certificates(at: $0) }
            let credential = try clientCertificate.map {
                Credential(
                    certificatePEM: try TextFile.readPEM($0.certificate),
                    privateKeyPEM: try PrivateFile.readText($0.key))
            }
            return try TLSContext.apiClient(
                trusting: caCertificates, andSystemCAs: addsSystemCAs, credential: credential)
        } catch let error as TLSError {
            // Either the CAs or the client certificate may be at fault. Retry without the certificate to find out
            // which.
            if let clientCertificate, (try? ClientTLS(caPath: caPath).context()) != nil {
                throw ClientFailure(
                    "'\(clientCertificate.certificate)' and '\(clientCertificate.key)' are not a client certificate and its key: \(error.reason)"
                )
            }
            throw ClientFailure(
                "\(caPath.map { "'\($0)'" } ?? "what the system trusts") holds no authorities: \(error)")
        } catch { throw ClientFailure("\(error)") }
    }

    /// Reads a PEM file, or all files below a directory regardless of their names, as Vault's CLI does for
    /// `VAULT_CAPATH`.
    package static func certificates(at path: String) throws(CommandFailure) -> String {
        // With "/." appended, only a directory or a link to one is found.
        guard access(path + "/.", F_OK) == 0 else { return try TextFile.readPEM(path) }
        let names = (try? FileManager.default.subpathsOfDirectory(atPath: path + "/.")) ?? []
        // Deduplicate, since `openssl rehash` gives each file a second name. Skip subdirectories, keys and dangling
        // links.
        let texts = Set(
            names.compactMap { try? TextFile.readPEM("\(path)/\($0)") }.filter {
                $0.contains("-----BEGIN CERTIFICATE-----")
            })
        guard !texts.isEmpty else {
            throw CommandFailure("the folder '\(path)' has no readable file with a PEM certificate")
        }
        return texts.sorted().joined(separator: "\n")
    }
}
