import Keyring
import State

@testable import ParameterStore

extension LogGenerator {
    func generateParameters() throws {
        let propose = proposer(of: ParameterCommand.self)
        for _ in 0..<2 {
            let id = try parameterID(commonName())
            try propose(80, .enforcePolicies(id))
            for _ in 0..<number(1...2) { try putParameter(id) }
            let record = try store.parameters.parameter(id)
            let version = record?.currentVersion.number ?? 0
            let restore = ParameterRestore(
                id: id, expectedChangeIndex: record?.changeIndex, versions: [try parameterVersion(version + 1, of: id)],
                labels: [ParameterLabel(name: "restored", version: version + 1)], tags: tags())
            try propose(40, .restore(restore))
            try propose(70, .label(id, version: maybe(version), ["live", commonName()]))
            try propose(60, .unlabel(id, version: version, ["live"]))
            try propose(50, .tag(id, tags()))
            try propose(50, .untag(id, tags().map(\.key)))
            try propose(50, .delete([id], expectingNoKey: pick([[], [id]])))
        }
        try propose(70, .pruneTombstones)
    }

    func parameterID(_ name: String) throws -> ParameterID {
        ParameterID(account: account, name: try ParameterName(name))
    }

    func putParameter(_ id: ParameterID) throws {
        let version = try parameterVersion(1, of: id)
        let put = ParameterCommand.Put(
            id: id, overwrites: chance(90),
            previousSettings: try store.parameters.parameter(id)?.currentVersion.settings,
            settings: version.settings, value: version.value, author: version.author, description: version.description,
            policies: chance(80) ? version.policies : nil, tags: tags())
        try submit(.parameters(.put(put)))
    }

    func parameterVersion(_ number: Int64, of id: ParameterID) throws -> ParameterVersion {
        let keyName = try kmsKeyName()
        let rule: ParameterPolicy.Rule = pick([
            .expiration(now.adding(days: 1)), .noChangeNotification(after: .init(count: 1, unit: .hours)),
        ])
        let tier: ParameterTier = chance(80) ? .advanced : .standard
        return ParameterVersion(
            number: number, createdAt: now, author: commonName(),
            settings: ParameterSettings(
                type: .secureString, tier: tier, keyID: keyName, allowedPattern: nil, dataType: .text),
            description: maybe(uniqueName()), policies: tier == .advanced ? [ParameterPolicy(rule: rule)] : [],
            value: ParameterValue(
                encrypting: plaintext(), for: id.arn(in: store.scope), at: now, under: try keyMaterial(keyName), keyring
            ))
    }
}
