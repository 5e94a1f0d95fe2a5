internal import AgentConfig
internal import Crypto

/// A value with the names that tell `--mask` whether it is a credential or a plain setting.
struct NamedValue: Sendable {
    let value: SecretBytes
    /// The names of its variable and of its JSON member.
    let names: [String]
    let isCredential: Bool

    init(_ value: SecretBytes, names: [String], isCredential: Bool = false) {
        self.value = value
        self.names = names
        self.isCredential = isCredential || names.contains(where: PlainSettings.isCredential)
    }

    init(_ value: SecretBytes, variable: String? = nil, from reference: ValueReference?) {
        let sourceName = reference.map { reference in
            reference.member ?? String(reference.source.id.reversed().prefix { !"/:".contains($0) }.reversed())
        }
        // The secret `db/user` may hold that user's password, whereas `shop/DB_USER` is named like a variable.
        let describesValue = reference?.member != nil || sourceName == sourceName?.uppercased()
        self.init(
            value, names: [variable, describesValue ? sourceName : nil].compactMap { $0 },
            isCredential: sourceName.map(PlainSettings.isCredential) ?? false)
    }

    var isPlainSetting: Bool { !isCredential && names.contains { PlainSettings.isPlain(value, named: $0) } }
}
