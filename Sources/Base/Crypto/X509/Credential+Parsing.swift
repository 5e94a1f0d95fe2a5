internal import COpenSSL

/// The reason that a certificate and key cannot be used to serve clients.
package struct CredentialError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The part that must be fixed.
    package enum Part: Hashable, Sendable { case certificate, key, both }

    package var part: Part
    /// What is wrong and, if known, how to fix it. Never contains key material.
    package var reason: String

    package init(part: Part, reason: String) {
        self.part = part
        self.reason = reason
    }

    package var description: String { reason }
}

extension Credential {
    /// Parses the certificate chain (leaf first) and the key, and checks that they match.
    package func parsed() throws(CredentialError) -> (chain: [Certificate], key: PrivateKey) {
        let chain: [Certificate]
        do throws(CertificateError) { chain = try Certificate.bundle(pem: certificatePEM) } catch {
            throw CredentialError(
                part: .certificate, reason: "no certificate in PEM form can be read (\(error.reason))")
        }
        let key: PrivateKey
        do throws(CertificateError) { key = try PrivateKey(pem: privateKeyPEM) } catch {
            let needsPassphrase = error.code == .passphraseWanted
            throw CredentialError(
                part: .key,
                reason: needsPassphrase
                    ? "the key is locked with a passphrase, for which a service cannot ask; to write it without one, run: openssl pkey -in LOCKED -out KEY"
                    : "no private key in PEM form can be read (\(error.reason))")
        }
        defer { ErrorQueue.clear() }
        switch chain.firstIndex(where: { X509_check_private_key($0.pointer, key.pointer) == 1 }) {
        case 0?: return (chain, key)
        case let index?:
            throw CredentialError(
                part: .certificate,
                reason:
                    "the server's own certificate is number \(index + 1) in the file and must be the first, before those of its authorities"
            )
        case nil: throw CredentialError(part: .both, reason: "the key belongs to another certificate")
        }
    }
}
