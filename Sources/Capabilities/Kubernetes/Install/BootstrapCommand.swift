internal import AWSClient
internal import Access
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import Keyring
internal import NIOCore

/// `conclave kubernetes bootstrap`: the chart's job. Only this job may create Secrets, and it may not change or delete
/// any. ``ReleaseRecord`` describes how it coordinates with the pods.
struct BootstrapCommand: AsyncParsableCommand {
    /// Must match the limit in the chart's schema.
    private static let nodesMax = 7
    private static let audience = "sts.amazonaws.com"
    private static let accessKeyIDField = "AWS_ACCESS_KEY_ID"
    private static let secretAccessKeyField = "AWS_SECRET_ACCESS_KEY"

    static let configuration = CommandConfiguration(
        commandName: "bootstrap",
        abstract: "Create the keys of a new cluster, and register Kubernetes as an issuer of web identities.",
        discussion: """
            Keys are created only when every pod has reported an empty volume. An existing Secret is never changed.

            Example:
              conclave kubernetes bootstrap --nodes 3 --seal-secret conclave-seal --admin-secret conclave-admin --create-seal-key \\
                  --create-admin-key --endpoint-url https://conclave-nodes:8443 --region us-east-1
            """)

    @Option(help: "How many pods must report an empty volume.")
    var nodes: Int

    @Option(help: "Name of the Secret with the seal key.")
    var sealSecret: String

    @Option(help: "Name of the Secret with the administrator's access key.")
    var adminSecret: String

    @Flag(help: "Create the seal key if its Secret is missing.")
    var createSealKey = false

    @Flag(help: "Create the administrator's key if its Secret is missing.")
    var createAdminKey = false

    @Flag(help: "Register Kubernetes as an OpenID Connect provider of the administrator's account.")
    var registerIssuer = false

    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
        guard (1...Self.nodesMax).contains(nodes) else {
            throw ValidationError("--nodes must be between 1 and \(Self.nodesMax)")
        }
    }

    func run() async throws {
        let kubernetes = KubernetesClient(plan: try ChartPlan.required())
        InstallWait.exitOnSignal()
        let caCertificate = try await InstallWait.retry { try await ensureCluster(kubernetes) }
        FileHandles.print("The cluster exists. The ConfigMap \(kubernetes.recordName) has the certificate of its CA.\n")
        guard registerIssuer else { return }
        FileHandles.print(
            try await InstallWait.retry { try await registerOpenIDProvider(kubernetes, caCertificate: caCertificate) }
                + "\n")
    }

    // MARK: Keys

    /// Makes one attempt to bootstrap the cluster, and throws until the cluster exists.
    ///
    /// - Returns: The cluster's CA certificate.
    private func ensureCluster(_ kubernetes: KubernetesClient) async throws -> String {
        let record = try await kubernetes.releaseRecord()
        let hasSealKey = try await kubernetes.get(.secret, sealSecret) != nil
        let missingSealKeyError = InstallWait.NotReady(
            "the Secret \(sealSecret) is missing; create it from your copy of the seal key")
        if let caCertificate = record.caCertificate {
            guard hasSealKey else { throw missingSealKeyError }
            return caCertificate
        }
        try await requireEmptyVolumes(record, hasSealKey: hasSealKey, kubernetes)
        if !hasSealKey {
            guard createSealKey else { throw missingSealKeyError }
            try await kubernetes.create(
                .secret, Self.secret(sealSecret, isImmutable: true, [("seal.key", SealKey.random().secret)]))
        }
        if createAdminKey, try await kubernetes.get(.secret, adminSecret) == nil {
            try await createAdminSecret(kubernetes)
        }
        if !record.allowsClusterCreation { try await kubernetes.updateRecord(record.allowingClusterCreation()) }
        throw InstallWait.NotReady("all volumes are empty, and \(kubernetes.plan.name)-0 is creating the cluster")
    }

    /// Throws while any volume of the release may hold data.
    private func requireEmptyVolumes(_ record: ReleaseRecord, hasSealKey: Bool, _ kubernetes: KubernetesClient)
        async throws
    {
        let unreportedPods = (0..<nodes).filter { !record.hasReportedEmptyVolume($0) }.map {
            "\(kubernetes.plan.name)-\($0)"
        }
        guard unreportedPods.isEmpty else {
            let advice =
                hasSealKey ? "" : "; if there is data, create the Secret \(sealSecret) from your copy of the seal key"
            throw InstallWait.NotReady(
                "no cluster answers yet, and \(unreportedPods.joined(separator: ", ")) did not report an empty volume\(advice)"
            )
        }
        for volumeClaim in (nodes..<Self.nodesMax).map({ "data-\(kubernetes.plan.name)-\($0)" })
        where try await kubernetes.get(.claim, volumeClaim) != nil {
            throw InstallWait.NotReady(
                "the claim \(volumeClaim) may hold data, and no pod has it; raise replicas, or delete the claim")
        }
    }

    private func createAdminSecret(_ kubernetes: KubernetesClient) async throws {
        // The account is a placeholder; `operator init` assigns the key's real account.
        let key = AccessKey.random(account: AccountNumber.random(), generation: 1)
        let id = SecretBytes(copying: Array(key.id.utf8).span.bytes)
        try await kubernetes.create(
            .secret,
            Self.secret(
                adminSecret, isImmutable: false,
                [(Self.accessKeyIDField, id), (Self.secretAccessKeyField, key.secret)]))
    }

    /// Builds a Secret without an owner or release label, so that neither Helm nor Argo CD deletes it.
    private static func secret(_ name: String, isImmutable: Bool, _ data: [(key: String, value: SecretBytes)])
        -> ByteBuffer
    {
        var json = JSONWriter()
        json.object { json in
            json.member("apiVersion", "v1")
            json.member("kind", "Secret")
            json.member("immutable", isImmutable)
            json.name("metadata")
            json.object { $0.member("name", name) }
            json.name("data")
            json.object { json in
                for (key, value) in data {
                    json.name(key)
                    json.base64(value)
                }
            }
        }
        return json.finish()
    }

    // MARK: Web identities

    /// Registers Kubernetes as an OpenID Connect provider. A missing or rejected key is not an error: an administrator
    /// may have locked the initial key away, and that must not fail an upgrade.
    ///
    /// - Returns: A message that describes the outcome.
    private func registerOpenIDProvider(_ kubernetes: KubernetesClient, caCertificate: String) async throws -> String {
        let issuer = try kubernetes.issuer()
        guard let secret = try await kubernetes.get(.secret, adminSecret) else {
            return "There is no Secret \(adminSecret), so the providers of web identities stay as they are."
        }
        let data = try JSONReader.readSecret(secret.bytes)["data"]
        func value(_ name: String) throws -> SecretBytes {
            guard case .secret(let text)? = data?[name], let value = Base64.decode(text) else {
                throw InstallWait.NotReady("the Secret \(adminSecret) has no key \(name); add it")
            }
            return value
        }
        let key = AccessCredentials(
            accessKeyID: try value(Self.accessKeyIDField).unwipedString, secret: try value(Self.secretAccessKeyField))
        let form = [
            ("Action", "CreateOpenIDConnectProvider"), ("Version", "2010-05-08"), ("Url", issuer),
            ("ClientIDList.member.1", Self.audience),
        ]
        let answer = try await cluster.connect(caCertificate: caCertificate) {
            try await $0.query(form, of: "iam", as: key, region: cluster.region)
        }
        let document = XMLAnswer(body: answer.body)
        if answer.status == 200 || document.text("Code") == "EntityAlreadyExists" {
            return "\(issuer) is registered as an issuer of web identities."
        }
        let refusal = ClientFailure(
            status: answer.status, code: document.text("Code"), message: document.text("Message"))
        guard answer.status == 403 else { throw refusal }
        return
            "The cluster refuses the key in the Secret \(adminSecret), so the providers of web identities stay as they are: \(refusal)"
    }
}
