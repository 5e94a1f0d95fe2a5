/// The ALPN names of the protocols between regions.
package enum RegionProtocol {
    /// Pairs two clusters. The caller presents no certificate, and authenticates the listener with the token.
    package static let pairing = "conclave-pair/1"
    /// Links paired clusters. Both sides present a node certificate.
    package static let link = "conclave-region/1"
}
