/// An object with an ACL: a database, schema, table, view, function or procedure, or a default-privileges rule. Does no
/// I/O.
struct RedshiftObject {
    private static let privileges: [Character: String] = [
        "r": "SELECT", "a": "INSERT", "w": "UPDATE", "d": "DELETE", "x": "REFERENCES", "X": "EXECUTE", "U": "USAGE",
        "C": "CREATE", "T": "TEMPORARY",
        "D": "DROP", "P": "TRUNCATE", "A": "ALTER",
    ]
    /// The ACL letters of RULE and TRIGGER. ALL includes them, but Redshift has neither rules nor triggers.
    private static let ignoredLetters = "Rt"

    /// The name as it appears after ON in a GRANT.
    let name: String
    let owner: String
    /// An array of `grantee=letters/grantor`. An asterisk follows each privilege that has the grant option.
    let accessList: String
    /// For default privileges, the ALTER DEFAULT PRIVILEGES clause that precedes GRANT and REVOKE.
    var prefix = ""

    func traits(of user: String) -> [AccountTrait] {
        // No grant gives another user all of an owner's privileges.
        guard owner != user else { return [.manualOnly("the ownership of \(name)")] }
        let entries = accessList.arrayElements.map { $0.names(separatedBy: "=/") }.filter {
            $0.count == 3 && $0[0] == user
        }
        let letters = Array(entries.map { $0[1] }.joined())
        let grantableLetters = Set(zip(letters, letters.dropFirst()).filter { $1 == "*" }.map(\.0))
        return Set(letters).subtracting(Self.ignoredLetters + "*").sorted().flatMap { letter -> [AccountTrait] in
            let scope = prefix.isEmpty ? name : "\(name) (\(prefix.dropLast()))"
            guard let privilege = Self.privileges[letter] else {
                return [.manualOnly("the privilege '\(letter)' on \(scope)")]
            }
            let grant = "\(prefix)GRANT \(privilege) ON \(name) TO"
            let target = "\(privilege) ON \(name) FROM"
            let baseTrait = AccountTrait(
                "\(privilege) ON \(scope)", addStatement: AccountTrait.Change(grant),
                removeStatement: AccountTrait.Change("\(prefix)REVOKE \(target)"))
            guard grantableLetters.contains(letter) else { return [baseTrait] }
            let remove = AccountTrait.Change("\(prefix)REVOKE GRANT OPTION FOR \(target)")
            return [
                AccountTrait(
                    "GRANT OPTION FOR \(baseTrait.name)", addStatement: AccountTrait.Change(grant, "WITH GRANT OPTION"),
                    removeStatement: remove), baseTrait,
            ]
        }
    }
}
