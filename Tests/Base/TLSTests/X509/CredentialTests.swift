import Testing

@testable import Crypto
@testable import TLS

@Suite("A certificate and its key")
struct CredentialTests {
    private let server = TestCertificates.server
    private let authority = TestCertificates.authority.certificatePEM

    private func credentialError(_ certificate: String, _ key: SecretBytes) -> CredentialError? {
        do throws(CredentialError) {
            try Credential(certificatePEM: certificate, privateKeyPEM: key).checkHandshake()
        } catch { return error }
        return nil
    }

    private func text(_ text: String) -> SecretBytes { SecretBytes(copying: text.utf8.span.bytes) }

    @Test("a matching certificate and key are accepted, with or without a chain")
    func good() {
        #expect(credentialError(server.certificatePEM, server.privateKeyPEM) == nil)
        #expect(credentialError(server.certificatePEM + authority, server.privateKeyPEM) == nil)
    }

    @Test("a misordered chain is a certificate error that gives the right position")
    func order() {
        let error = credentialError(authority + server.certificatePEM, server.privateKeyPEM)
        #expect(error?.part == .certificate && error?.reason.contains("number 2") == true)
    }

    @Test("a mismatched key is reported against both files")
    func mismatch() {
        #expect(credentialError(server.certificatePEM, TestCertificates.node1.privateKeyPEM)?.part == .both)
    }

    @Test("an unreadable certificate or key is reported against that file", arguments: ["", "nonsense"])
    func unreadable(content: String) {
        #expect(credentialError(content, server.privateKeyPEM)?.part == .certificate)
        #expect(credentialError(server.certificatePEM, text(content))?.part == .key)
    }

    @Test("swapped files are a certificate error")
    func swapped() {
        let key = server.privateKeyPEM.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        #expect(credentialError(key, text(server.certificatePEM))?.part == .certificate)
    }
}
