import TLS
import Testing

@testable import HTTPClient

@Suite("TLS failures of a client")
struct TLSFailureTests {
    @Test(arguments: [
        TLSError.Code.configuration, .handshakeFailed, .peerCertificateRejected(verifyResult: 10),
        .noApplicationProtocol, .protocolViolation,
    ])
    func keepOpenSSLsTextAndGiveAdvice(code: TLSError.Code) {
        let reason = ClientFailure.reason(TLSError(code: code, reason: "some alert"), advice: "")
        #expect(reason.contains(" (some alert); "))
    }

    @Test(arguments: [TLSError.Code.handshakeTimedOut, .closedInHandshake, .truncated])
    func sayWhatTheServerDid(code: TLSError.Code) {
        #expect(ClientFailure.reason(TLSError(code: code), advice: "").hasPrefix("it "))
    }
}
