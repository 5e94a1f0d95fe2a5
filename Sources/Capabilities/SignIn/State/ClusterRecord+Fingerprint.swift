internal import Crypto
internal import State

extension ClusterRecord {
    /// The value for `conclave login --ca-fingerprint`: SHA-256 of the CA that issues the nodes' certificates.
    func caFingerprint() throws -> String { try Certificate(pem: authorityPEM).sha256.hex }
}
