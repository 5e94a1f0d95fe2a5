internal import COpenSSL

/// Only for the header `Content-MD5`, which S3 demands in a bucket with Object Lock. It protects nothing.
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
