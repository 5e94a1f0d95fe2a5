internal import CommandLine
internal import Glibc
internal import Keyring
internal import Node
internal import Operator

/// What an operator would do on each node: reload a renewed certificate, and drop the key file's seal once the KMS has taken its place.
struct PodKeeper: Sendable {
    private static let interval = Swift.Duration.seconds(3)

    let node: NodeContext
    let plan: ChartPlan
    let failures: UpkeepFailures

    /// Call it before the node loads its certificate.
    func start() -> Task<Void, Never> {
        let first = Self.certificate
        return Task {
            var loaded = first
            while (try? await Task.sleep(for: Self.interval)) != nil {
                if let current = Self.certificate, current != loaded {
                    loaded = current
                    kill(getpid(), SIGHUP)
                }
                await failures.attempt("seal of node \(node.member.node.id)") { try await node.dropFileSeal(by: plan) }
            }
        }
    }

    private static var certificate: String? { Variables.text(Variables.name(of: "tls-certificate-file")).flatMap { try? TextFile.readPEM($0) } }
}

extension NodeContext {
    func sealNames() throws -> [String] { try SealedKeyring(path: directory.keyringFile).labels.map(\.name) }

    /// `seal remove` refuses unless another seal opens the node at that moment.
    func dropFileSeal(by plan: ChartPlan) async throws {
        guard let shared = plan.steps.compactMap(\.seal).first else { return }
        guard Set(try sealNames()).isSuperset(of: [shared, SealLabel.first.name]) else { return }
        try await OwnCommand.run(["operator", "seal", "remove", SealLabel.first.name])
    }
}
