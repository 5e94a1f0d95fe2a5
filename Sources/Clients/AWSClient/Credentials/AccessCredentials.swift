internal import CommandLine
package import Crypto
internal import Encodings
package import NIOCore

/// The credentials that sign requests.
package struct AccessCredentials: Sendable, CustomStringConvertible, CustomReflectable {
    package let accessKeyID: String
    package let secret: SecretBytes
    package var sessionToken: String?
    /// In seconds since 1970; nil for a user's long-term key, which does not expire.
    package var expiry: Int64?
    /// For a sign-in session: the message to show instead of the cluster's error if the cluster does not recognize the
    /// credentials.
    var rejectionMessage: String?

    package init(accessKeyID: String, secret: SecretBytes, sessionToken: String? = nil, expiry: Int64? = nil) {
        self.accessKeyID = accessKeyID
        self.secret = secret
        self.sessionToken = sessionToken
        self.expiry = expiry
    }

    /// Only the access key ID.
    package var description: String { accessKeyID }
    /// Hides the secrets from reflection.
    package var customMirror: Mirror { Mirror(self, children: [:]) }

    /// Whether the credentials are unexpired at `now`, in seconds since 1970.
    package func isValid(at now: Int64) -> Bool { expiry.map { $0 > now } ?? true }

    /// The credentials in the output format of `credential_process`. The caller must wipe the buffer after sending it.
    package var processJSON: ByteBuffer {
        var extraMembers: [(name: String, value: String)] = []
        if let sessionToken { extraMembers.append(("SessionToken", sessionToken)) }
        if let expiry { extraMembers.append(("Expiration", Self.formatTime(expiry))) }
        return json(prefix: #"{"Version":1,"#, extraMembers)
    }

    /// Returns the credentials in the response format of the container credentials endpoint. The caller must wipe the
    /// buffer after sending it.
    ///
    /// SDKs require all members. A key that does not expire is reported as expiring in an hour, so that they fetch it
    /// again.
    ///
    /// - Parameter now: In seconds since 1970.
    package func containerJSON(at now: Int64) -> ByteBuffer {
        json(prefix: "{", [("Token", sessionToken ?? ""), ("Expiration", Self.formatTime(expiry ?? now + 3_600))])
    }

    private func json(prefix: String, _ extraMembers: [(name: String, value: String)]) -> ByteBuffer {
        // Large enough even if every byte is escaped, since growing the buffer would leave an unwiped copy behind.
        let size =
            256 + 2 * (accessKeyID.utf8.count + secret.count + extraMembers.reduce(0) { $0 + $1.value.utf8.count })
        var text = ByteBufferAllocator().buffer(capacity: size)
        text.writeString(prefix + #""AccessKeyId":""#)
        Self.write(accessKeyID.utf8, to: &text)
        text.writeString(#"","SecretAccessKey":""#)
        secret.withUnsafeBytes { Self.write($0, to: &text) }
        for (name, value) in extraMembers {
            text.writeString(#"",""# + name + #"":""#)
            Self.write(value.utf8, to: &text)
        }
        text.writeString(#""}"#)
        return text
    }

    /// Keys and tokens are printable ASCII, in which JSON escapes only the quote and the backslash.
    private static func write(_ bytes: some Sequence<UInt8>, to text: inout ByteBuffer) {
        for byte in bytes {
            if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { text.writeInteger(UInt8(ascii: "\\")) }
            text.writeInteger(byte)
        }
    }

    /// Formats to whole seconds, since not every SDK parses fractions.
    private static func formatTime(_ seconds: Int64) -> String {
        UTCTime(millisecondsSince1970: seconds * 1_000).text.prefix(19) + "Z"
    }
}
