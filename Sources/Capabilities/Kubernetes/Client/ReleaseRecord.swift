/// The ConfigMap `NAME-authority`, through which the bootstrap job and the pods agree on whether a cluster exists.
///
/// The chart renders it empty, so neither an upgrade nor Argo CD resets it. Its absence proves nothing, since an
/// uninstall deletes it but keeps the volumes. A cluster is therefore created only after every pod has confirmed that
/// it has no data:
///
/// 1. While there is no CA certificate, each pod with an empty volume reports that.
/// 2. Once all pods have reported, the job creates the keys and allows cluster creation.
/// 3. The first pod creates the cluster. As leader it writes the certificate and clears 1 and 2 in one update.
///
/// No other pod gets data before step 3, and a pod with data never reports in step 1. Every update is conditional on
/// the `resourceVersion` that was read.
///
/// In a scale-down, each surplus pod also reports here that its clients have left.
struct ReleaseRecord: Codable, Equatable, Sendable {
    struct Metadata: Codable, Equatable, Sendable {
        var resourceVersion: String
        /// In a patch, nil removes an annotation.
        var annotations: [String: String?]?
    }

    private static let caCertificateKey = "ca.pem"
    private static let emptyVolumePrefix = "conclave/empty-"
    private static let creationAllowedKey = "conclave/founding"
    private static let drainedPrefix = "conclave/drained-"
    private static let stepPrefix = "conclave/step-"

    var metadata: Metadata
    var data: [String: String]?

    /// The cluster's CA certificate; nil while no cluster is known.
    var caCertificate: String? { data?[Self.caCertificateKey] }
    var allowsClusterCreation: Bool { caCertificate == nil && annotation(Self.creationAllowedKey) != nil }

    func hasReportedEmptyVolume(_ ordinal: Int) -> Bool { annotation(Self.emptyVolumePrefix + "\(ordinal)") != nil }
    /// The digest with which the step last ran.
    func digest(ofStep name: String) -> String? { annotation(Self.stepPrefix + name) }
    /// - Parameter generation: The StatefulSet's, so that the report of an earlier scale-down does not count.
    func hasReportedDrained(_ ordinal: Int, generation: Int) -> Bool {
        annotation(Self.drainedPrefix + "\(ordinal)") == "\(generation)"
    }

    // MARK: Patches

    func reportingDrained(_ ordinal: Int, generation: Int) -> ReleaseRecord {
        patch([Self.drainedPrefix + "\(ordinal)": "\(generation)"])
    }
    func reportingEmptyVolume(_ ordinal: Int) -> ReleaseRecord {
        patch([Self.emptyVolumePrefix + "\(ordinal)": "true"])
    }
    func allowingClusterCreation() -> ReleaseRecord { patch([Self.creationAllowedKey: "allowed"]) }
    func recording(step name: String, digest: String?) -> ReleaseRecord { patch([Self.stepPrefix + name: digest]) }

    /// Clears the step digests for a new first node. A snapshot that is restored a second time has the same cluster ID,
    /// and so would match the old digests.
    func clearingSteps() -> ReleaseRecord { patch(removals { $0.hasPrefix(Self.stepPrefix) }) }

    /// A patch that publishes the CA certificate and clears the bootstrap annotations; nil if nothing would change.
    func publishing(_ caCertificate: String) -> ReleaseRecord? {
        let removedAnnotations = removals { $0.hasPrefix(Self.emptyVolumePrefix) || $0 == Self.creationAllowedKey }
        guard caCertificate != self.caCertificate || !removedAnnotations.isEmpty else { return nil }
        var patch = patch(removedAnnotations)
        patch.data = [Self.caCertificateKey: caCertificate]
        return patch
    }

    private func annotation(_ key: String) -> String? { metadata.annotations?[key] ?? nil }

    private func removals(where isRemoved: (String) -> Bool) -> [String: String?] {
        (metadata.annotations ?? [:]).filter { isRemoved($0.key) }.mapValues { _ in nil }
    }

    private func patch(_ annotations: [String: String?]) -> ReleaseRecord {
        ReleaseRecord(metadata: Metadata(resourceVersion: metadata.resourceVersion, annotations: annotations))
    }
}

extension KubernetesClient {
    var recordName: String { plan.name + "-authority" }

    func releaseRecord() async throws -> ReleaseRecord { try await read(ReleaseRecord.self, .configMap, recordName) }

    /// - Returns: False if the record was changed concurrently.
    @discardableResult
    func updateRecord(_ patch: ReleaseRecord) async throws -> Bool {
        try await self.patch(.configMap, recordName, patch)
    }
}
