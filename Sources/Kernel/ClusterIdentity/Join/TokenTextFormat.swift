package import Crypto
internal import Encodings

/// The text encoding of tokens that an operator carries from a cluster: a prefix that names the token's purpose, then
/// 64 bytes (a secret and the hash of the cluster's CA) in base64url without padding (RFC 4648 section 5). The text is
/// only ever held in ``SecretBytes``.
package struct TokenTextFormat {
    private static let encodedLength = 86
    package static let secretByteCount = 32

    let prefix: [UInt8]

    package init(prefix: String) { self.prefix = Array(prefix.utf8) }

    private var byteCount: Int { prefix.count + Self.encodedLength }

    /// Parses a token, ignoring surrounding whitespace. Returns nil unless it is exactly in the form that
    /// ``format(_:_:)`` produces.
    package func parse(_ text: SecretBytes) -> (secret: SecretBytes, authority: Digest)? {
        text.withUnsafeBytes { bytes in
            let isBlank: (UInt8) -> Bool = {
                $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r")
                    || $0 == UInt8(ascii: "\t")
            }
            var token = bytes[...].drop(while: isBlank)
            while let last = token.last, isBlank(last) { token = token.dropLast() }
            guard token.count == byteCount, token.starts(with: prefix) else { return nil }
            let encoded = token.dropFirst(prefix.count)
            var isCanonical = false
            let decoded = SecretBytes(count: Self.secretByteCount + Digest.byteCount) {
                isCanonical = Base64URL.decode(UnsafeRawBufferPointer(rebasing: encoded), into: $0)
            }
            guard isCanonical else { return nil }
            let secret = decoded.withUnsafeBytes {
                SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0[..<Self.secretByteCount]))
            }
            return (secret, Digest(bytes32: decoded.bytes.extracting(Self.secretByteCount..<decoded.count)))
        }
    }

    package func format(_ secret: SecretBytes, _ caDigest: Digest) -> SecretBytes {
        let raw = SecretBytes(count: Self.secretByteCount + Digest.byteCount) { destination in
            secret.withUnsafeBytes { destination.copyMemory(from: $0) }
            caDigest.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: destination[Self.secretByteCount...]).copyMemory(from: $0)
            }
        }
        return SecretBytes(count: byteCount) { destination in
            destination.copyBytes(from: prefix)
            raw.withUnsafeBytes {
                Base64URL.encode($0, into: UnsafeMutableRawBufferPointer(rebasing: destination[prefix.count...]))
            }
        }
    }
}
