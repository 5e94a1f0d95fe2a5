internal import ClusterIdentity
package import CommandLine
package import Crypto
internal import Keyring
package import Node
package import State
internal import Synchronization
internal import TLS

/// The certificate that clients see, either issued by the cluster's CA or loaded from the operator's files.
///
/// The key of an issued certificate exists only in memory, and is regenerated at each start and renewal.
package struct NodeCertificate {
    /// The age in seconds at which the node renews the certificate: two thirds of its validity.
    package static let renewalSeconds = ClusterAuthority.apiValiditySeconds / 3 * 2

    /// Issues a new server certificate from the cluster's CA. After a jump of the clocks, it covers both times.
    package static func issue(names: [String], record: ClusterRecord, store: StateStore, now: Int64) throws
        -> Credential
    {
        let steadyTime = store.steadyClock.steadyTime(ifJumpedTo: Timestamp(millisecondsSince1970: now * 1_000))
        // An address with a zone, like fe80::1%eth0, is a valid listen address but cannot appear in a certificate, so
        // it is skipped.
        return try ClusterAuthority(record, keyring: store.keyring).apiCredential(
            names: names.compactMap { SubjectAlternativeName(host: $0) }, now: now,
            otherTime: steadyTime.map { $0.millisecondsSince1970 / 1_000 })
    }

    /// Loads the operator's own certificate and tests it with an in-memory handshake.
    ///
    /// - Throws: `KeyringError` if the key file is missing or accessible to others; ``CommandFailure`` that names the
    ///   faulty file and the problem.
    package static func load(certificateFile: String, keyFile: String) throws -> Credential {
        let certificatePEM = try TextFile.readPEM(certificateFile)
        // Detects swapped files first. Otherwise the certificate, given as the key, would be rejected for being
        // readable by others.
        guard !certificatePEM.contains("PRIVATE KEY-----") || certificatePEM.contains("BEGIN CERTIFICATE") else {
            throw CommandFailure(
                "'\(certificateFile)' cannot be used for TLS: it holds a key and no certificate; "
                    + "perhaps the two files were given the wrong way round")
        }
        let credential = Credential(certificatePEM: certificatePEM, privateKeyPEM: try PrivateFile.readText(keyFile))
        do throws(CredentialError) {
            try credential.checkHandshake()
        } catch {
            let files =
                switch error.part {
                case .certificate: "'\(certificateFile)'"
                case .key: "'\(keyFile)'"
                case .both: "'\(certificateFile)' and '\(keyFile)'"
                }
            throw CommandFailure("\(files) cannot be used for TLS: \(error.reason)")
        }
        return credential
    }
}

/// The certificate that is currently served to clients, for monitoring and logging. Thread-safe.
package final class ServedCertificate: Sendable {
    private let current = Mutex<Certificate?>(nil)
    private let uncoveredHost = Mutex<String?>(nil)
    private let lastReport = Mutex<NodeStatus.APICertificate?>(nil)

    package init() {}

    /// The expiry time in seconds since 1970; nil until a certificate is set.
    package var notAfter: Int64? { current.withLock { $0 }?.notAfter }

    var validity: (notBefore: Int64, notAfter: Int64)? { current.withLock { $0 }.map { ($0.notBefore, $0.notAfter) } }

    /// False until a certificate is set.
    package func isValid(at time: Timestamp) -> Bool {
        let seconds = time.millisecondsSince1970 / 1_000
        return validity.map { $0.notBefore <= seconds && seconds <= $0.notAfter } ?? false
    }

    /// The DNS names and IP addresses that the certificate covers.
    package var hosts: [String] {
        (current.withLock { $0 }?.names ?? []).compactMap { name in
            switch name {
            case .dns(let host), .ip(let host): host
            case .uri: nil
            }
        }
    }

    /// The advertised host, if the certificate does not cover it.
    var missingHost: String? { uncoveredHost.withLock { $0 } }

    /// What the node tells its peers, which compare their ``PublicNames`` with it.
    package var report: NodeStatus.APICertificate? { lastReport.withLock { $0 } }

    /// Makes the current certificate the one in ``report``.
    package func updateReport(listenHost: String, isOperatorSupplied: Bool) {
        let names = Set(hosts.map { $0.lowercased() }).subtracting([listenHost.lowercased()])
            .filter { !PublicNames.isLocal($0) }.sorted().prefix(PublicNames.countMax)
        lastReport.withLock { $0 = .init(names: Array(names), isOperatorSupplied: isOperatorSupplied) }
    }

    package func isIssued(by caCertificate: Certificate) -> Bool {
        current.withLock { $0 }?.isIssued(by: caCertificate) ?? false
    }

    /// - Parameter advertisedHost: The name that an operator's own certificate must cover.
    package func update(_ credential: Credential, advertisedHost: String?) throws {
        let certificate = try Certificate(pem: credential.certificatePEM)
        current.withLock { $0 = certificate }
        let missingHost = advertisedHost.flatMap { certificate.covers(host: $0) ? nil : $0 }
        uncoveredHost.withLock { $0 = missingHost }
    }
}

/// The file that lists the names and addresses for a node's API certificate, one per line.
package enum CertificateNames {
    package static func write(_ names: [String], to directory: DataDirectory) throws(CommandFailure) {
        try TextFile.write(
            (["localhost", "127.0.0.1", "::1"] + names).joined(separator: "\n") + "\n",
            to: directory.certificateNamesFile)
    }

    /// Adds names to the stored ones.
    package static func add(_ names: [String], to directory: DataDirectory) throws(CommandFailure) {
        let lines = try read(directory, additionalNames: names)
        try TextFile.write(lines.joined(separator: "\n") + "\n", to: directory.certificateNamesFile)
    }

    /// Returns the stored names followed by `additionalNames`, without duplicates.
    package static func read(_ directory: DataDirectory, additionalNames: [String]) throws(CommandFailure) -> [String] {
        let storedNames = try TextFile.readStored(directory.certificateNamesFile)
            .split(whereSeparator: \.isNewline).map(String.init)
        guard storedNames.contains(where: \.isVisibleASCII) else {
            throw CommandFailure(
                "'\(directory.certificateNamesFile)' holds no names: a power cut may have emptied it; write the names and addresses "
                    + "by which clients call this node into it, one a line, for example: "
                    + "printf 'localhost\\n127.0.0.1\\n' > '\(directory.certificateNamesFile)'")
        }
        var names: [String] = []
        for name in storedNames + additionalNames where !names.contains(name) { names.append(name) }
        return names
    }
}
