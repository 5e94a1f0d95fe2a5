import COpenSSL

@testable import Crypto

extension Certificate {
    /// The subject's common name, if it has one.
    var commonName: String? {
        let subject = X509_get_subject_name(pointer)
        let index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1)
        guard index >= 0, let value = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)) else { return nil }
        return String(
            decoding: UnsafeRawBufferPointer(
                start: ASN1_STRING_get0_data(value), count: Int(ASN1_STRING_length(value))), as: UTF8.self)
    }

    /// The serial number, unsigned and big-endian: at most 20 bytes (RFC 5280 section 4.1.2.2).
    var serialNumber: [UInt8] {
        let value = X509_get0_serialNumber(pointer)
        return [UInt8](
            UnsafeRawBufferPointer(start: ASN1_STRING_get0_data(value), count: Int(ASN1_STRING_length(value))))
    }
}
