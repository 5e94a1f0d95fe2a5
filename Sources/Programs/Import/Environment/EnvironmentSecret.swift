internal import CommandLine
internal import Crypto
internal import JSON

/// Turns the variables of a `.env` file into one JSON secret, which unlike separate secrets can hold empty values.
enum EnvironmentSecret {
    /// Returns the secret. If any line is refused, the secret is refused too, since a version that lacks a variable
    /// would take it away from the programs that use it.
    static func items(named name: String, from entries: [EnvironmentReader.Entry], allowsEncrypted: Bool)
        -> [ImportItem]
    {
        var members: [JSONMember] = []
        var refusals: [ImportItem] = []
        for entry in entries {
            let item = ImportItem(entry, prefix: name + "#", allowsEncrypted: allowsEncrypted)
            if case .success = item.secret, let variable = entry.name, case .success(let value) = entry.value {
                members.append(JSONMember(name: variable, value: .secret(value)))
            } else {
                refusals.append(item)
            }
        }
        guard refusals.isEmpty else {
            let error = InvalidValue("holds all variables or none; correct the refused lines first")
            return refusals + [ImportItem(name: name, .failure(error))]
        }
        return members.isEmpty ? [] : [ImportItem(name: name, value: JSONSecrets.value(.object(members)))]
    }
}
