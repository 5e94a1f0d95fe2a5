/// A parsed line of SHOW GRANTS: a GRANT, a partial REVOKE or SET DEFAULT ROLE. Does no I/O.
struct Grant {
    private let verb: String
    /// The privileges or roles: the text between the verb and ON, or between the verb and the account.
    private let itemList: String
    /// The text after ON. Nil for a grant of roles.
    private let object: String?
    /// Whether the grant has GRANT OPTION or ADMIN OPTION.
    private let isGrantable: Bool

    /// Without `includingRoles`, returns nil for the grants that MariaDB lists for roles and PUBLIC, whose names have no
    /// host part.
    init?(_ line: String, includingRoles: Bool = false) {
        let words = StatementTokenizer.split(line)
        guard let granteeKeywordIndex = words.dropLast().firstIndex(where: ["TO", "FROM", "FOR"].contains),
            granteeKeywordIndex > 1,
            includingRoles || words[granteeKeywordIndex + 1].utf8.contains(UInt8(ascii: "@"))
        else { return nil }
        let onIndex = words[1..<granteeKeywordIndex].firstIndex(of: "ON")
        verb = words[0]
        itemList = words[1..<(onIndex ?? granteeKeywordIndex)].joined(separator: " ")
        object = onIndex.map { words[($0 + 1)..<granteeKeywordIndex].joined(separator: " ") }
        isGrantable =
            words[granteeKeywordIndex...].contains(["GRANT", "OPTION"])
            || words[granteeKeywordIndex...].contains(["ADMIN", "OPTION"])
    }

    /// The roles, or the privileges without their columns.
    var itemNames: [String] {
        StatementTokenizer.split(itemList, at: ",").map { item in
            StatementTokenizer.split(item).filter { $0.utf8.first != UInt8(ascii: "(") }.joined(separator: " ")
        }
    }

    /// What follows ON in a grant that includes this one, and that works even if its table or routine was dropped: the
    /// whole database, `*.*`, or the account of a PROXY grant. Nil for a grant of roles.
    var scope: String? {
        guard let object, itemList != "PROXY" else { return object }
        let name = StatementTokenizer.split(object).last ?? object
        return StatementTokenizer.split(name, at: ".").first.map { "\($0).*" }
    }

    /// One trait per privilege, column and role, since the server groups them into lines arbitrarily.
    var traits: [AccountTrait] {
        if verb == "SET" {
            return [
                AccountTrait(
                    "the default role", addStatement: AccountTrait.Change("SET \(itemList) FOR"),
                    removeStatement: AccountTrait.Change("SET DEFAULT ROLE NONE FOR"))
            ]
        }
        let items = StatementTokenizer.split(itemList, at: ",")
        guard let object else {
            return items.flatMap { indivisibleTraits($0, called: "the role \($0)", option: "ADMIN OPTION") }
        }
        if itemList == "PROXY" {
            return indivisibleTraits("PROXY ON \(object)", called: "PROXY ON \(object)", option: "GRANT OPTION")
        }
        if object == "*.*", items.allSatisfy(Self.isDynamic) {
            return items.flatMap { indivisibleTraits("\($0) ON *.*", called: "\($0) ON *.*", option: "GRANT OPTION") }
        }
        let privileges = items.filter { $0 != "USAGE" }.flatMap(Self.splitByColumn).map { "\($0) ON \(object)" }
        guard verb == "GRANT" else {
            return privileges.map {
                AccountTrait(
                    "REVOKE \($0)", addStatement: AccountTrait.Change("REVOKE \($0) FROM"),
                    removeStatement: AccountTrait.Change("GRANT \($0) TO"))
            }
        }
        // On a table that does not exist, the server accepts a grant only together with CREATE, which ALL includes.
        let isTable = object.utf8.first == UInt8(ascii: "`") && object.utf8.last == UInt8(ascii: "`")
        let hasCreate = isTable && items.contains(where: ["CREATE", "ALL PRIVILEGES"].contains)
        let keywords = hasCreate && itemList != "ALL PRIVILEGES" ? "GRANT CREATE," : "GRANT"
        let option = isGrantable ? "WITH GRANT OPTION" : ""
        func trait(_ name: String, grantPrefix: String, includedIn: String? = nil) -> AccountTrait {
            var trait = AccountTrait(
                name, addStatement: AccountTrait.Change(grantPrefix, option),
                removeStatement: AccountTrait.Change("REVOKE \(name) FROM"))
            trait.includedIn = includedIn
            trait.statementHoldsValue = false
            return trait
        }
        let traits = privileges.map {
            trait($0, grantPrefix: "\(keywords) \($0) TO", includedIn: "ALL PRIVILEGES ON \(object)")
        }
        return isGrantable
            ? traits + [
                trait(
                    "GRANT OPTION ON \(object)", grantPrefix: "GRANT \(hasCreate ? "CREATE" : "USAGE") ON \(object) TO")
            ] : traits
    }

    /// MySQL lists dynamic privileges on separate lines, and keeps a GRANT OPTION for each. MariaDB's READ_ONLY ADMIN
    /// is static.
    private static func isDynamic(_ privilege: String) -> Bool { privilege.contains("_") && !privilege.contains(" ") }

    /// Returns the traits of a grant whose GRANT or ADMIN option can only be removed by revoking the grant and granting
    /// it again.
    private func indivisibleTraits(_ target: String, called name: String, option: String) -> [AccountTrait] {
        let grant = "GRANT \(target) TO"
        let revoke = AccountTrait.Change("REVOKE \(target) FROM")
        let baseTrait = AccountTrait(name, addStatement: AccountTrait.Change(grant), removeStatement: revoke)
        return isGrantable
            ? [
                baseTrait,
                AccountTrait(
                    "\(option) for \(name)", addStatement: AccountTrait.Change(grant, "WITH \(option)"),
                    removeStatement: revoke),
            ] : [baseTrait]
    }

    /// Splits `UPDATE (a, b)` into `UPDATE (a)` and `UPDATE (b)`.
    private static func splitByColumn(_ privilege: String) -> [String] {
        let words = StatementTokenizer.split(privilege)
        guard let last = words.last, last.utf8.first == UInt8(ascii: "(") else { return [privilege] }
        let columns = String(decoding: last.utf8.dropFirst().dropLast(), as: UTF8.self)
        return StatementTokenizer.split(columns, at: ",").map { "\(words.dropLast().joined(separator: " ")) (\($0))" }
    }
}
