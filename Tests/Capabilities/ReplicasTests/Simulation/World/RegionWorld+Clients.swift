import Crypto
import Keyring

@testable import Identities
@testable import ParameterStore
@testable import RegionLinks
@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import Standby
@testable import State
@testable import StateSupport

/// The clients' writes. Most go to an item's primary, and the rest to any cluster, which may have to refuse them.
extension RegionWorld {
    func callAsClient() throws {
        let running = network.clusters.filter(\.isRunning)
        // The other names run into conflicts, which would block most switch-overs.
        let names = features.contains(.fenceRaces) ? ["ruled-1", "ruled-2"] : ClusterContents.names + [Ledger.accounts]
        let name = scheduler.pick(names)
        let primaries = running.filter { $0.view.items[name]?.isPrimary ?? false }
        var cluster = scheduler.pick(running)
        if primaries.isEmpty {
            cluster = preferringHome(to: cluster)
        } else if scheduler.chance(75) || cluster.view.items[name] == nil && scheduler.chance(80) {
            cluster = scheduler.pick(primaries)
        }
        let command =
            if name == Ledger.accounts {
                try keyChange(in: cluster)
            } else if ClusterContents.secretNames.contains(name) {
                try secretChange(name, in: cluster)
            } else {
                try parameterChange(name, in: cluster)
            }
        cluster.log.propose(cluster.context.handle.mutation(command, in: StoreFixture.account)) { _ in }
    }

    private func secretChange(_ name: String, in cluster: SimulatedCluster) throws -> Command {
        let number = nextNumber()
        let record = try cluster.store.secrets.record(at: .of(name), withDeprecated: true)
        let secret = record?.reference ?? .of(name, suffix: "\(100_000 + number)")
        let version = cluster.store.secrets.valueCipher.newVersion(
            VersionID("v\(number)"), (.string, bytes("v\(number)")),
            of: cluster.store.scope.arn(account: StoreFixture.account, secret), at: cluster.context.clock())
        var request = ReplicaRequest([.init(region: otherRegion(than: cluster))], isForced: scheduler.chance(30))
        if request.isForced { request.requester = [1] }
        guard let record else {
            return .createSecret(
                CreateSecret(secret: secret, version: version), replicas: name.hasPrefix("plain") ? request : nil)
        }
        if record.deletion != nil, scheduler.chance(70) { return .restoreSecret(secret) }
        let label = StagingLabel("X")
        return switch scheduler.draw(0...29) {
        case 0: .updateSecret(UpdateSecret(secret: secret, description: "d\(number)", type: "t\(number)"))
        case 1: .tagResource(secret, [Tag(key: TagKey("k"), value: "\(number)")])
        case 2: .putResourcePolicy(secret, policy: "{\"\(number)\":1}")
        case 3: .deleteResourcePolicy(secret)
        case 4, 5: .deleteSecret(secret, .immediately)
        case 6: .deleteSecret(secret, .afterWindow(days: 7))
        case 7, 8: .region(.addReplicas(secret, request))
        case 9, 10: .region(.removeReplicas(secret, regions: request.targets.map(\.region)))
        case 11...13 where features.contains(.detachments): .region(.promote(secret))
        case 14:
            .updateSecretVersionStage(
                UpdateSecretVersionStage(
                    secret: secret, stage: label, moveTo: scheduler.pick(record.versions).id,
                    removeFrom: record.version(labelled: label)?.id))
        case 15, 16: .putSecretValue(PutSecretValue(secret: secret, version: version, stages: [label]))
        default: .putSecretValue(PutSecretValue(secret: secret, version: version))
        }
    }

    private func parameterChange(_ name: String, in cluster: SimulatedCluster) throws -> Command {
        let number = nextNumber()
        let id = try ParameterID.of(name)
        switch scheduler.draw(0...14) {
        case 0: return Command(ParameterCommand.delete([id]))
        case 1, 2: return Command(ParameterCommand.tag(id, [Tag(key: TagKey("k"), value: "\(number)")]))
        case 3, 4: return Command(ParameterCommand.label(id, version: nil, ["x"]))
        case 5 where features.contains(.detachments): return .parameterReplicas(.detach(id))
        default:
            let exists = cluster.view.items[name] != nil
            let settings = ParameterSettings(type: .string, tier: .standard, dataType: .text)
            let value = ParameterValue(
                encrypting: bytes("v\(number)"), for: id.arn(in: cluster.store.scope), at: cluster.context.clock(),
                under: nil, cluster.store.keyring)
            let put = ParameterCommand.Put(
                id: id, overwrites: exists, previousSettings: exists ? settings : nil, settings: settings, value: value,
                author: "client", description: exists ? nil : "\(number)", tags: [])
            return Command(ParameterCommand.put(put))
        }
    }

    /// Creates or revokes an access key. No client activates a revoked key again.
    private func keyChange(in cluster: SimulatedCluster) throws -> Command {
        // A change of a root key outside the home is meant to stay local.
        let isRoot = cluster.view.home?.region == cluster.region && scheduler.chance(30)
        let prefix = isRoot ? "ROOTKEY" : "USERKEY"
        let keys = cluster.view.activeKeys.filter { $0.hasPrefix(prefix) }.sorted()
        let revokes = keys.count >= 2
        let id = revokes ? scheduler.pick(keys) : "\(prefix)\(nextNumber())"
        let wrapped = cluster.store.keyring.wrapCredential(
            bytes(id), accessKeyID: id, account: StoreFixture.account.description)
        if isRoot { return .putAccessKey(PutAccessKey(id: id, wrappedSecret: wrapped, isActive: !revokes)) }

        var (identities, revision) = try cluster.store.loadIdentities()
        if Array(identities.users.all).isEmpty { _ = try identities.createUser("app", id: "AIDAEXAMPLE", at: 0) }
        if revokes {
            try identities.deleteAccessKey(id, of: .name("app"))
        } else {
            _ = try identities.createAccessKey(of: .name("app"), id: id, wrappedSecret: wrapped, at: 0)
        }
        return .changeIdentities(
            ChangeIdentities(
                basis: AuthorizationRevision(account: StoreFixture.account, revision: revision),
                rows: identities.takeChanges().map { .init(key: $0.key, content: $0.content) }))
    }

    private func bytes(_ text: String) -> SecretBytes { Array(text.utf8).withUnsafeBytes { SecretBytes(copying: $0) } }
}
