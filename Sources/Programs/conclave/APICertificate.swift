internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Logging
internal import Node
internal import Operator
internal import Processes
internal import State
internal import TLS
internal import Telemetry

/// The certificate of the API's port. It is loaded from the operator's files, or else issued by the cluster's CA.
struct APICertificate: Sendable {
    let tls: TLSContextBox
    private let node: NodeContext
    private let settings: ServeSettings
    private let served: ServedCertificate
    private let firstRecord: ClusterRecord
    private let firstIssuedAt: Int64

    private var clock: ClusterClock { node.member.node.clock }

    /// - Parameter served: Is told of each new certificate, for findings and metrics.
    init(for node: NodeContext, _ record: ClusterRecord, settings: ServeSettings, served: ServedCertificate)
        async throws
    {
        self.node = node
        self.settings = settings
        self.served = served
        firstRecord = record
        firstIssuedAt = try await node.member.certificateTime()
        tls = TLSContextBox(try Self.makeContext(node, record, settings, served, at: firstIssuedAt))
    }

    /// Replaces the certificate after the cluster's CA has changed.
    func reissue(under record: ClusterRecord) throws {
        guard let now = clock.trustedNow else {
            throw CommandFailure("no majority confirms this node's clock")
        }
        try replace(under: record, at: now.millisecondsSince1970 / 1_000)
    }

    /// Waits for the stop request. In the meantime, replaces the certificate on SIGHUP, and when an issued one is due.
    func renew(until processEvents: ProcessEvents) async {
        // Renew as soon as the clock is confirmed: after months without power, a certificate issued with an unconfirmed
        // clock has already expired.
        clock.whenConfirmed { processEvents.runHourlyWork() }
        let isFromFiles = settings.certificateFiles != nil
        var issuedAt = firstIssuedAt
        for await event in processEvents.events {
            let now = WallClock.now
            let seconds = now.millisecondsSince1970 / 1_000
            switch event {
            case .stop: return
            case .reload: break
            case .hour:
                if isFromFiles || (issuedAt..<issuedAt + NodeCertificate.renewalSeconds).contains(seconds) { continue }
            }
            guard isFromFiles || clock.verdict(on: now) == .confirmed else {
                node.logger.warning(
                    "no certificate is issued until a majority confirms this node's clock; the old one stays in use")
                continue
            }
            do {
                try replace(under: try node.store.clusterRecord() ?? firstRecord, at: seconds)
                issuedAt = seconds
                node.logger.notice("new connections get the new certificate")
            } catch {
                node.logger.error(
                    "the certificate cannot be replaced; the old one stays in use", metadata: ["error": "\(error)"])
            }
        }
    }

    private func replace(under record: ClusterRecord, at seconds: Int64) throws {
        tls.replace(with: try Self.makeContext(node, record, settings, served, at: seconds))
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
