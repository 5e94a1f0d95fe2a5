internal import CommandLine
internal import KMS
internal import Keyring
internal import Node
internal import Operator
internal import State

internal import struct Raft.NodeID

/// Changes the seals of a node that is open (unsealed). Thread-safe.
struct SealHandler: Sendable {
    /// The timeout of a request that tries seals, each of which may be slow to fail.
    static let sealTestTimeoutSeconds = 300

    let task: SealTask
    let closer: NodeCloser

    private var member: ClusterMember { task.member }
    private var keyring: Keyring { task.store.keyring }

    func seal(named name: String) throws(CommandFailure) -> Seal {
        let seals = keyring.seals
        guard let seal = seals.first(where: { $0.label.name == name }) else {
            throw CommandFailure(noSeal: name, among: seals.map(\.label))
        }
        return seal
    }

    // MARK: Changes

    func add(_ name: String, _ spec: SealSpec) async throws {
        try await performChange { try await addSeal(name, spec) }
    }

    func remove(_ name: String, proof: SealRecipient?) async throws {
        try await performChange { try await removeSeal(try seal(named: name), proof: proof) }
    }

    /// Runs a seal change exclusively and against up-to-date cluster state, and syncs the keyring file before and after
    /// it.
    private func performChange(_ change: () async throws -> Void) async throws {
        try await task.withExclusiveAccess {
            try await member.catchUp()
            try await task.syncSharedSeals()
            try await change()
            try await task.syncSharedSeals()
        }
    }

    private func addSeal(_ name: String, _ spec: SealSpec) async throws {
        guard !keyring.seals.contains(where: { $0.label.name == name }) else { throw Self.refusal(.sealNameTaken) }
        let seal: Seal
        do { seal = try await makeSeal(name, spec) } catch {
            throw CommandFailure("the seal is not added: \(error)")
        }
        if seal.label.isShared {
            try await propose(.addShared(seal))
        } else {
            try await setOwnSeals(task.ownSeals + [seal])
        }
    }

    private func makeSeal(_ name: String, _ spec: SealSpec) async throws -> Seal {
        let source: SealLabel.Source
        switch spec {
        case .shares(let set, let recipient):
            guard recipient.isValid else { throw KeyringError.notAuthentic }
            return Seal(SealLabel(name: name, source: .shares(set)), recipient: recipient)
        case .file(let path): source = .file(path: path)
        case .credential(let credential): source = .credential(name: credential)
        case .kms(let key): source = try await KMSSeal(key: key, clusterID: keyring.clusterID).encrypt(.random())
        case .tpm: source = try await TPMSeal.make()
        }
        if case .kms(let key, _) = source, (try? task.store.kms.material(ofKeyNamed: key.keyID, for: .nobody)) != nil {
            throw CommandFailure(
                "that key is in this cluster, and cannot open it when all nodes are down; use another KMS")
        }
        let label = SealLabel(name: name, source: source)
        return Seal(label, recipient: try await task.keyProvider.key(of: label).recipient)
    }

    /// Removes a seal, but only after another seal has just proved that it opens this node.
    private func removeSeal(_ seal: Seal, proof: SealRecipient?) async throws {
        // If a node has no seals of its own, only shared seals count: this node's own seals cannot open it.
        let nodeWithoutOwnSeals =
            seal.label.isShared
            ? try SealRecord.current(in: task.store).ownSealsSortedByNode.first(where: { $0.seals.isEmpty })?.node : nil
        let remainingSeals = keyring.seals.filter { $0 != seal && (nodeWithoutOwnSeals == nil || $0.label.isShared) }
        guard !remainingSeals.isEmpty else { throw Self.refusal(.lastSeal(nodeWithoutOwnSeals ?? member.node.id)) }
        if !remainingSeals.contains(where: { $0.recipient == proof }) {
            try await requireWorkingSeal(
                remainingSeals, nodeWithoutOwnSeals.map { "node \($0), which has none of its own" } ?? "this node")
        }
        if seal.label.isShared {
            try await propose(.removeShared(name: seal.label.name))
        } else {
            try await setOwnSeals(task.ownSeals.filter { $0 != seal })
        }
    }

    private func requireWorkingSeal(_ seals: [Seal], _ nodeDescription: String) async throws(CommandFailure) {
        var reasons = "the seal stays until another one has shown that it opens \(nodeDescription)"
        for seal in seals {
            guard let problem = await task.test(seal).problem else { return }
            reasons += ". Seal '\(seal.label.name)': \(problem)"
        }
        throw CommandFailure(reasons)
    }

    /// Replaces this node's own seals. The cluster is updated first, since it may refuse. If writing the keyring file
    /// then fails, ``SealTask`` reports the old seals to the cluster again.
    private func setOwnSeals(_ seals: [Seal]) async throws {
        try await propose(.setOwnSeals(member.node.id, seals))
        try keyring.changeSeals(at: task.keyringPath) { seals + $0.filter(\.label.isShared) }
    }

    private func propose(_ command: SealCommand) async throws {
        guard case .failed(let failure) = try await member.proposeAndWait(.seals(command)) else { return }
        switch failure {
        case .refusal(let reason as SealFailure): throw Self.refusal(reason)
        case .cluster(let reason): throw CommandFailure("\(reason)")
        default: throw failure
        }
    }

    private static func refusal(_ failure: SealFailure) -> CommandFailure {
        switch failure {
        case .lastSeal(let id):
            CommandFailure("that is the last seal of node \(id), and nothing would open it; add another one first")
        case .sealNameTaken:
            CommandFailure("there is a seal of that name already; give another with --name")
        case .tooManySeals:
            CommandFailure("a node may have \(Seal.countMax) seals of its own, and share as many; remove one first")
        }
    }
}

extension NodeContext {
    var sealHandler: SealHandler { get throws { try capability(SealsCapability.self).handler } }
}
