internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Logging
internal import Node
internal import Operator
internal import Processes
internal import State
internal import Synchronization
internal import TLS
internal import Telemetry

/// The certificate of the API's port. It is loaded from the operator's files, or else issued by the cluster's CA.
final class APICertificate: Sendable {
    /// The ages, in seconds, at which an issued certificate stays in use. A small step back of the clock is harmless.
    private static let freshAges = -60..<NodeCertificate.renewalSeconds

    let tls: TLSContextBox
    private let node: NodeContext
    private let settings: ServeSettings
    private let served: ServedCertificate
    private let firstRecord: ClusterRecord
    private let inheritance: NameInheritance
    /// Whether names were inherited that the served certificate lacks.
    private let lacksInheritedNames = Atomic(false)
    /// When the served certificate was issued, in seconds since 1970. The lock also serializes replacements.
    private let issuedAt: Mutex<Int64>
    /// The signing CA, parsed once, since it is checked every second.
    private let authority = Mutex<(pem: String, certificate: Certificate)?>(nil)

    private var clock: ClusterClock { node.member.node.clock }

    /// - Parameter served: Is told of each new certificate, for findings and metrics.
    init(for node: NodeContext, _ record: ClusterRecord, settings: ServeSettings, served: ServedCertificate)
        async throws
    {
        self.node = node
        self.settings = settings
        self.served = served
        firstRecord = record
        inheritance = NameInheritance(on: node, settings: settings)
        try await inheritance.inheritAtStart()
        let seconds = try await node.member.certificateTime()
        issuedAt = Mutex(seconds)
        tls = TLSContextBox(try Self.makeContext(node, record, settings, served, at: seconds))
        reportToPeers()
        renewIfDue()
    }

    /// Replaces the certificate after the cluster's CA has changed.
    func reissue() throws {
        guard let now = clock.trustedNow else {
            throw CommandFailure("no majority confirms this node's clock")
        }
        try replace(at: now.millisecondsSince1970 / 1_000)
    }

    /// Waits for the stop request. In the meantime, replaces the certificate on SIGHUP, and when an issued one is due.
    func renew(until processEvents: ProcessEvents) async {
        // Renew as soon as the clock is confirmed: after months without power, a certificate issued with an unconfirmed
        // clock has already expired.
        clock.whenConfirmed { Task { self.renewIfDue() } }
        let checks = Housekeeping { if !processEvents.isStopping { self.renewIfDue() } }
        defer { checks.close() }
        for await event in processEvents.events {
            guard event == .reload else { return }
            reload()
        }
    }

    private func renewIfDue() {
        let now = WallClock.now
        guard clock.verdict(on: now) == .confirmed else { return }
        let seconds = now.millisecondsSince1970 / 1_000
        let task = PeriodicTask("renew its certificate for clients", node.store, node.logger)
        do {
            let age = seconds - issuedAt.withLock { $0 }
            if let view = node.member.lastView, try inheritance.inherit(from: view) {
                lacksInheritedNames.store(true, ordering: .relaxed)
            }
            if settings.certificateFiles == nil,
                !Self.freshAges.contains(age) || lacksInheritedNames.load(ordering: .relaxed)
            {
                try replace(at: seconds)
                lacksInheritedNames.store(false, ordering: .relaxed)
            }
            if let record = try node.store.clusterRecord(), try !signingCA(of: record).isValid(at: seconds) {
                try node.directory.renewCAFile(of: record, keyring: node.store.keyring, now: seconds)
            }
            task.recordSuccess()
        } catch {
            task.recordFailure(error)
        }
    }

    private func signingCA(of record: ClusterRecord) throws -> Certificate {
        if let known = authority.withLock({ $0 }), known.pem == record.authorityPEM { return known.certificate }
        let certificate = try Certificate(pem: record.authorityPEM)
        authority.withLock { $0 = (record.authorityPEM, certificate) }
        return certificate
    }

    private func reload() {
        let now = WallClock.now
        guard settings.certificateFiles != nil || clock.verdict(on: now) == .confirmed else {
            return node.logger.warning(
                "no certificate is issued until a majority confirms this node's clock; the old one stays in use")
        }
        do { try replace(at: now.millisecondsSince1970 / 1_000) } catch {
            node.logger.error(
                "the certificate cannot be replaced; the old one stays in use", metadata: ["error": "\(error)"])
        }
    }

    private func replace(at seconds: Int64) throws {
        try issuedAt.withLock { issuedAt in
            let record = try node.store.clusterRecord() ?? firstRecord
            tls.replace(with: try Self.makeContext(node, record, settings, served, at: seconds))
            issuedAt = seconds
            reportToPeers()
        }
        node.logger.notice("new connections get the new certificate")
    }

    /// A node that still waits for its names reports none, or another joining node would inherit that lack.
    private func reportToPeers() {
        guard !inheritance.isPending else { return }
        served.updateReport(listenHost: settings.host, isOperatorSupplied: settings.certificateFiles != nil)
    }

    private static func makeContext(
        _ node: NodeContext, _ record: ClusterRecord, _ settings: ServeSettings, _ served: ServedCertificate,
        at seconds: Int64
    ) throws -> TLSContext {
        let credential: Credential
        if let files = settings.certificateFiles {
            credential = try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
        } else {
            let names = try CertificateNames.read(node.directory, additionalNames: settings.apiHosts)
            credential = try NodeCertificate.issue(names: names, record: record, store: node.store, now: seconds)
        }
        try served.update(credential, advertisedHost: settings.certificateFiles == nil ? nil : settings.advertisedHost)
        return try TLSContext.api(credential: credential)
    }
}
