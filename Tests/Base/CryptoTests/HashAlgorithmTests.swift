import Crypto
import Testing

@Suite("HMAC with each hash")
struct HashAlgorithmTests {
    /// The expected values are the first four bytes of what `openssl dgst -hmac key` prints.
    @Test(
        arguments: [
            (HashAlgorithm.sha224, 28, 0xA0B5_EECA), (.sha256, 32, 0x6E9E_F29B), (.sha384, 48, 0x0FD3_AE32),
            (.sha512, 64, 0xE477_384D),
        ] as [(HashAlgorithm, Int, UInt32)])
    func `the MAC is OpenSSL's`(hash: HashAlgorithm, byteCount: Int, prefix: UInt32) {
        let mac = hash.authenticate("message".utf8.span.bytes, with: SecretBytes(copying: "key".utf8.span.bytes))
        #expect(mac.count == byteCount)
        #expect(mac.prefix(4).reduce(0) { $0 << 8 | UInt32($1) } == prefix)
    }
}
