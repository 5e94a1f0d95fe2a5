import COpenSSL

@testable import Crypto

extension Certificate {
    /// The serial number, unsigned and big-endian: at most 20 bytes (RFC 5280 section 4.1.2.2).
    var serialNumber: [UInt8] {
        let value = X509_get0_serialNumber(pointer)
        return [UInt8](
            UnsafeRawBufferPointer(start: ASN1_STRING_get0_data(value), count: Int(ASN1_STRING_length(value))))
    }
}
