package import CommandLine
internal import TLS

/// The file of a `--ca-file` flag whose content the cluster stores.
package enum CAFile {
    /// Returns only the certificates, so that a private key in the same file is never sent.
    ///
    /// - Parameter server: What the CA certifies, for the error message.
    package static func certificates(in path: String, of server: String) throws(CommandFailure) -> String {
        guard let pem = certificates(inText: try TextFile.readPEM(path)) else {
            throw CommandFailure(
                "'\(path)' holds no PEM certificates; give --ca-file the certificate of the \(server)'s CA")
        }
        return pem
    }

    /// Returns nil unless the text has valid PEM certificates.
    package static func certificates(inText text: String) -> String? {
        let begin = "-----BEGIN CERTIFICATE-----"
        let end = "-----END CERTIFICATE-----"
        var pem = ""
        var isInCertificate = false
        for line in text.split(whereSeparator: \.isNewline).map({ String($0).trimmed }) {
            if line == begin { isInCertificate = true }
            if isInCertificate { pem += line + "\n" }
            if line == end { isInCertificate = false }
        }
        return pem.isEmpty || (try? TLSContext.apiClient(trusting: pem)) == nil ? nil : pem
    }
}
