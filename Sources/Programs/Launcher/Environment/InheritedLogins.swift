internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import RotationClient
internal import SecretReader
internal import ValueScanning

/// Brings inherited copies of a rotating login up to date. A copy has the login's server and user, and a password that
/// one of its versions has, or that a deleted one may have had. Any other value was set on purpose.
struct InheritedLogins {
    let versions: FetchedVersions
    let client: APIClient

    func update(_ variables: inout SecretVariables, following followedNames: Set<String>) async throws(ClientFailure) {
        let yielded = variables.winners.filter { variables.values[$0.key] == nil }
        // The user of an alternating pair goes with its password, so that is decided first.
        for (name, entry) in yielded {
            guard let inherited = variables.inheritedValue(name) else { continue }
            // The login may move to another server, after which its copy could no longer be recognized.
            if followedNames.contains(name) {
                try variables.follow(name, with: entry.value)
            } else if let value = try await currentValue(of: inherited, named: name, entry, among: &variables) {
                try variables.follow(name, with: value)
            }
        }
        for login in variables.logins(in: versions) where login.alternates && variables.values[login.password] != nil {
            for name in login.users {
                guard let stored = yielded[name]?.value, variables.inheritedValue(name)?.isAlike(stored) == true else {
                    continue
                }
                try variables.follow(name, with: stored)
            }
        }
    }

    /// Returns nil unless `inherited` is a copy of the login from which `entry` has its password.
    private func currentValue(
        of inherited: SecretBytes, named name: String, _ entry: SecretVariables.Entry,
        among variables: inout SecretVariables
    ) async throws(ClientFailure) -> SecretBytes? {
        for version in versions.distinctVersions(of: entry.references) {
            guard let own = version.rotatingValue?.shape,
                let password = own.credentials(in: version.value.bytes)?.password
            else { continue }
            let isWhole = own.form != .password && entry.value.hasSameBytes(as: version.value.bytes)
            let shape = isWhole ? own : LoginShape(form: .url)
            var (found, current, isServerKnown) = (SecretBytes?.none, entry.value, true)
            if shape.credentials(in: entry.value)?.password.hasSameBytes(as: password) == true {
                guard shape.loginChange(from: entry.value, to: inherited) ?? .password == .password else { continue }
                // The copy may name another database of the server, such as that of the tests.
                current = shape.keepingLogin(of: entry.value, in: inherited)
                found = shape.credentials(in: inherited)?.password
            } else if !variables.hasOwnServerOrUser(beside: name) {
                found = inherited.part(inPlaceOf: password, in: entry.value)
                // A password alone may be for any server.
                isServerKnown =
                    entry.value.trimmed.count > password.count || !variables.loginNames(beside: name, [.host]).isEmpty
            }
            guard let found else { continue }
            if found.hasSameBytes(as: password) { return current }
            let hadPassword = try await client.secret(version.arn, hadPassword: found)
            guard hadPassword ?? isServerKnown else { continue }
            if hadPassword == nil {
                variables.warnings.append(
                    ("replaced the password in your \(name), which may be from a deleted version of \(version.name); "
                        + "unset \(name), or to keep it, put env \(name)=... before the program").asOneLine)
            }
            return current
        }
        return nil
    }
}

extension SecretBytes {
    /// Makes both users of an alternating pair read the same.
    private var withoutCloneSuffixes: SecretBytes {
        SecretBytes(joining: withUnsafeBytes { $0.split(separator: Array("_clone".utf8)).map(SecretBytes.init) })
    }

    /// Whether both are equal, except that they may name different users of a pair.
    func isAlike(_ other: SecretBytes) -> Bool { withoutCloneSuffixes.hasSameBytes(as: other.withoutCloneSuffixes) }

    /// Returns what stands where `model` has `password`, if the text around it is alike.
    fileprivate func part(inPlaceOf password: SecretBytes, in model: SecretBytes) -> SecretBytes? {
        let (text, model) = (withoutCloneSuffixes.trimmed, model.withoutCloneSuffixes.trimmed)
        guard let place = model.withUnsafeBytes({ bytes in password.withUnsafeBytes { bytes.firstRange(of: $0) } }),
            case let end = text.count - (model.count - place.upperBound), place.lowerBound < end,
            text.replacing([(place.lowerBound..<end, password)]).hasSameBytes(as: model)
        else { return nil }
        return text.slice(place.lowerBound..<end)
    }
}
