import Crypto
import Encodings

@testable import AWSClient

extension FuzzTarget {
    private static let tokenHead = "conclave-app-v1.AKIAIOSFODNN7EXAMPLE.wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY."
    /// A region, two endpoints, a CA and the checksum.
    private static let tokenSettings = """
        AAlldS13ZXN0LTEAMGh0dHBzOi8vYS5leGFtcGxlLm9yZyxodHRwczovL2IuZXhhbXBsZS5vcmc6ODQ0MwFVMIIBUTCB-KADAgEC\
        AhQ248VUj5q8lEWm4e30KdtFYJlzwDAKBggqhkjOPQQDAjAPMQ0wCwYDVQQDDARUZXN0MB4XDTI3MDEwNTA4MTMzMloXDTM3MDEw\
        MjA4MTMzMlowDzENMAsGA1UEAwwEVGVzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABOhy_8tezIaHmcDOGCTijZxBlytcq_fp\
        78nXge_gLsmyKUC7BqefoVWdQDwmpbo0viswdrAfW6a9vSq8QV2WfoGjMjAwMA8GA1UdEwEB_wQFMAMBAf8wHQYDVR0OBBYEFMpA\
        Ge-971IIYv6IdAJGSZZTmmIsMAoGCCqGSM49BAMCA0gAMEUCIE8hRxv8-6tco696MJj2EpEZ1qy7iS9__jkt1lsLI0G7AiEA55XQ\
        WQg6HBTfq-A9RiZqSNZZm5We5dj5jcRrj6fmLFN3y8Cz
        """

    /// The value of `CONCLAVE_APP_TOKEN`, and the text in which `access key revoke` looks for tokens.
    static let appTokens = FuzzTarget("appTokens", texts: [" \(tokenHead)\(tokenSettings)\r\n"]) { input in
        acceptsToken(SecretBytes(copying: input.span.bytes))
    }

    /// The settings inside a token. The target adds the checksum, which a fuzzer would not guess.
    static let appTokenSettings = FuzzTarget(
        "appTokenSettings", seeds: [Array((Base64URL.decode(Array(tokenSettings.utf8).span.bytes) ?? []).dropLast(4))]
    ) { input in
        let digest = SHA256.hash((Array(tokenHead.utf8) + input).span.bytes)
        return acceptsToken(SecretBytes(utf8: tokenHead + Base64URL.encode(input + digest.bytes.prefix(4))))
    }

    private static func acceptsToken(_ text: SecretBytes) -> Bool {
        let ids = AppToken.accessKeyIDs(in: text)
        guard let token = try? AppToken(parsing: text) else { return false }
        precondition(ids.contains(token.accessKeyID), "a token that works cannot be revoked")
        precondition(!token.endpoints.isEmpty)
        return true
    }
}
