/// The ConfigMap `NAME-authority`, through which the bootstrap job and the pods agree whether there is a cluster.
///
/// The chart renders it empty, so neither an upgrade nor Argo CD resets it. Its absence proves nothing, since an uninstall deletes it and keeps
/// the volumes. So a cluster is founded only on the word of every pod:
///
/// 1. While there is no certificate, each pod whose volume is empty says so.
/// 2. When all have, the job makes the keys and allows the founding.
/// 3. The first pod founds the cluster. As its leader it writes the certificate, and erases 1 and 2 in the same change.
///
/// No other pod gets data before step 3, and a pod with data says nothing in step 1. Each change is refused unless it is to the version that was read.
struct ReleaseRecord: Codable, Equatable, Sendable {
    struct Metadata: Codable, Equatable, Sendable {
        var resourceVersion: String
        /// In a patch, nil removes an annotation.
        var annotations: [String: String?]?
    }

    private static let authorityKey = "ca.pem"
    private static let emptyPrefix = "conclave/empty-"
    private static let foundingKey = "conclave/founding"
    private static let stepPrefix = "conclave/step-"

    var metadata: Metadata
    var data: [String: String]?

    /// The certificate of the cluster's authority; nil while no cluster is known.
    var authority: String? { data?[Self.authorityKey] }
    var allowsFounding: Bool { authority == nil && annotation(Self.foundingKey) != nil }

    func isEmpty(_ ordinal: Int) -> Bool { annotation(Self.emptyPrefix + "\(ordinal)") != nil }
    /// The digest with which the step last ran.
    func digest(ofStep name: String) -> String? { annotation(Self.stepPrefix + name) }

    // MARK: Patches

    func notingEmpty(_ ordinal: Int) -> ReleaseRecord { patch([Self.emptyPrefix + "\(ordinal)": "true"]) }
    func allowingFounding() -> ReleaseRecord { patch([Self.foundingKey: "allowed"]) }
    func noting(step name: String, digest: String?) -> ReleaseRecord { patch([Self.stepPrefix + name: digest]) }

    /// For a new first node. A snapshot that is restored a second time has the same cluster id, and so the same digests.
    func forgettingSteps() -> ReleaseRecord { patch(removals { $0.hasPrefix(Self.stepPrefix) }) }

    /// Nil if the record says so already.
    func publishing(_ authority: String) -> ReleaseRecord? {
        let outdated = removals { $0.hasPrefix(Self.emptyPrefix) || $0 == Self.foundingKey }
        guard authority != self.authority || !outdated.isEmpty else { return nil }
        var patch = patch(outdated)
        patch.data = [Self.authorityKey: authority]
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

    func record() async throws -> ReleaseRecord { try await read(ReleaseRecord.self, .configMap, recordName) }

    /// - Returns: False if somebody else has changed the record first.
    @discardableResult
    func change(_ patch: ReleaseRecord) async throws -> Bool { try await self.patch(.configMap, recordName, patch) }
}
