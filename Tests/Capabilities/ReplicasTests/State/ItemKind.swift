import Crypto
import Keyring

@testable import ParameterStore
@testable import RegionLinks
@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import Standby
@testable import State
@testable import StateSupport

/// Lets one test run for a secret and for a parameter, each under a standby rule.
enum ItemKind: CaseIterable {
    case secret, parameter

    var name: String { self == .secret ? ClusterContents.secretNames[0] : ClusterContents.parameterNames[0] }
}

extension RegionFixture {
    /// Pairs all regions, and makes this one the home of the accounts, with a rule for each of the others.
    func addStandbys(_ standbys: RegionFixture...) throws {
        for one in [self] + standbys {
            for other in [self] + standbys where other !== one {
                try one.apply(.pair(other.regionInfo, token: nil))
                try one.apply(.setLevel(.newest, region: other.region))
            }
        }
        for standby in standbys {
            try apply(.accounts(.share(with: standby.region)))
            try standby.apply(.accounts(.follow(region)))
        }
        for standby in standbys {
            try TestDelivery.all(from: self, to: standby)
            try fixture.apply(.standby(.addRules(region: standby.region, [StandbyRule(prefix: "")]))).throwIfRefused()
        }
    }

    /// Runs one session to each region, which sends one batch of parameters.
    func deliver(to regions: RegionFixture...) throws {
        for region in regions {
            try TestDelivery(from: self, to: region, channelTypes: [ParameterChannel.self]).drain()
        }
    }

    func item(_ kind: ItemKind) throws -> Item? {
        var contents = ClusterContents()
        try contents.update(from: store)
        return contents.items[kind.name]
    }

    func write(_ kind: ItemKind, _ text: String) throws {
        let exists = try item(kind) != nil
        guard kind == .parameter else {
            return try (exists ? put(kind.name, text, value: text) : create(kind.name, text)).throwIfRefused()
        }
        let id = try ParameterID.of(kind.name)
        let settings = ParameterSettings(type: .string, tier: .standard, dataType: .text)
        let value = ParameterValue(
            encrypting: Array(text.utf8).withUnsafeBytes { SecretBytes(copying: $0) }, for: id.arn(in: store.scope),
            at: fixture.now.adding(milliseconds: 1_000), under: nil, store.keyring)
        let put = ParameterCommand.Put(
            id: id, overwrites: exists, previousSettings: exists ? settings : nil, settings: settings, value: value,
            author: "client", description: nil, tags: [])
        try fixture.apply(Command(ParameterCommand.put(put))).throwIfRefused()
    }

    func tag(_ kind: ItemKind) throws {
        let tags = [Tag(key: TagKey("k"), value: "v")]
        try apply(kind, .tagResource(.of(kind.name), tags)) { Command(ParameterCommand.tag($0, tags)) }
    }

    func delete(_ kind: ItemKind) throws {
        try apply(kind, .deleteSecret(.of(kind.name), .immediately)) { Command(ParameterCommand.delete([$0])) }
    }

    func detach(_ kind: ItemKind) throws {
        try apply(kind, .region(.promote(.of(kind.name)))) { .parameterReplicas(.detach($0)) }
    }

    func takeOver(_ kind: ItemKind, from former: RegionFixture) throws {
        try apply(kind, .region(.takeOver(.of(kind.name)))) { .parameterReplicas(.takeOver(from: former.region, [$0])) }
    }

    private func apply(
        _ kind: ItemKind, _ forSecret: @autoclosure () -> Command, _ forParameter: (ParameterID) -> Command
    ) throws {
        try fixture.apply(kind == .secret ? forSecret() : forParameter(try .of(kind.name))).throwIfRefused()
    }
}
