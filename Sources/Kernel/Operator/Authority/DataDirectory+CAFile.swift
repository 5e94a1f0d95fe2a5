internal import ClusterIdentity
internal import CommandLine
internal import Crypto
package import Keyring
package import State
internal import Synchronization
internal import Telemetry

/// Writes `tls/ca.pem`. Clients refuse a CA outside its dates, so the file then has that CA signed again.
extension DataDirectory {
    /// Keeps a renewal from overwriting the bundle of a CA rotation.
    private static let caFileLock = Mutex(())

    package func writeCAFile(of record: ClusterRecord, keyring: Keyring) throws {
        let bundle = try ClusterAuthority(record, keyring: keyring)
            .renewingCertificate(in: record.trustedPEM, now: WallClock.seconds)
        try Self.caFileLock.withLock { _ in try TextFile.write(bundle, to: caFile) }
    }

    /// Replaces the signing CA in the file if it is not valid at `now`, and keeps all other certificates.
    package func renewCAFile(of record: ClusterRecord, keyring: Keyring, now: Int64) throws {
        try Self.caFileLock.withLock { _ in
            let stored = try TextFile.readPEM(caFile)
            let bundle = try ClusterAuthority(record, keyring: keyring).renewingCertificate(in: stored, now: now)
            if bundle != stored { try TextFile.write(bundle, to: caFile) }
        }
    }
}
