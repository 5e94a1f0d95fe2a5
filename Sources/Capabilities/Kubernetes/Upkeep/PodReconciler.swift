internal import CommandLine
internal import Glibc
internal import Keyring
internal import Node
internal import Operator

/// Per-node maintenance: reloads a renewed TLS certificate, and removes the key file seal once the KMS seal has
/// replaced it.
struct PodReconciler: Sendable {
    private static let interval = Swift.Duration.seconds(3)

    let node: NodeContext
    let plan: ChartPlan
    let failures: ReconcileFailures

    /// Starts the reconcile loop. Must be called before the node loads its certificate, so that no renewal is missed.
    func start() -> Task<Void, Never> {
        let initialCertificate = Self.certificate
        return Task {
            var loadedCertificate = initialCertificate
            while (try? await Task.sleep(for: Self.interval)) != nil {
                if let current = Self.certificate, current != loadedCertificate {
                    loadedCertificate = current
                    kill(getpid(), SIGHUP)
                }
                await failures.attempt("seal of node \(node.member.node.id)") { try await node.dropFileSeal(by: plan) }
            }
        }
    }

    private static var certificate: String? {
        EnvironmentVariables.text(EnvironmentVariables.name(of: "tls-certificate-file")).flatMap {
            try? TextFile.readPEM($0)
        }
    }
}

extension NodeContext {
    func sealNames() throws -> [String] { try SealedKeyring(path: directory.keyringFile).labels.map(\.name) }

    /// Removes the file seal once the shared seal exists. This is safe because `seal remove` fails unless another seal
    /// can unseal the node at that moment.
    func dropFileSeal(by plan: ChartPlan) async throws {
        guard let sharedSeal = plan.steps.compactMap(\.seal).first else { return }
        guard Set(try sealNames()).isSuperset(of: [sharedSeal, SealLabel.initial.name]) else { return }
        try await ConclaveSubprocess.run(["operator", "seal", "remove", SealLabel.initial.name])
    }
}
