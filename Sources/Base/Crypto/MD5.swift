internal import COpenSSL

/// MD5, only for the `Content-MD5` header that S3 requires in buckets with Object Lock. Not used for security.
package enum MD5 {
    /// - Returns: Nil where OpenSSL offers no MD5, as in FIPS mode.
    package static func hash(_ data: RawSpan) -> [UInt8]? {
        var digest = [UInt8](repeating: 0, count: 16)
        guard data.withPointer({ EVP_Q_digest(nil, "MD5", nil, $0, $1, &digest, nil) }) == 1 else {
            ERR_clear_error()
            return nil
        }
        return digest
    }
}
