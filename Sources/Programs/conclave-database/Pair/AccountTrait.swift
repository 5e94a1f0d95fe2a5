/// One property that affects an account's behaviour: a setting, limit, privilege or membership. Default values are not
/// represented.
struct AccountTrait {
    /// A statement template with the account name left out, so that it applies to either user.
    struct Change: Equatable {
        let prefix: String
        let suffix: String

        init(_ prefix: String, _ suffix: String = "") {
            self.prefix = prefix
            self.suffix = suffix
        }

        func statement(for account: String) -> String {
            suffix.isEmpty ? "\(prefix) \(account)" : "\(prefix) \(account) \(suffix)"
        }
    }

    /// Identifies the trait; unique within an account. It appears in messages, so it never contains a value that could
    /// be secret.
    let name: String
    /// The statements that add and remove the trait. Each is nil if a rotation cannot or must not make that change.
    let addStatement: Change?
    let removeStatement: Change?
    /// The name of a trait that includes this one.
    var includedIn: String?
    /// Whether a different `addStatement` means a different value. False for a privilege whose statement also repeats
    /// other privileges of the account.
    var statementHoldsValue = true

    init(_ name: String, addStatement: Change?, removeStatement: Change?) {
        self.name = name
        self.addStatement = addStatement
        self.removeStatement = removeStatement
    }

    /// An ALTER USER option, with the clause that sets it and the clause that restores the default.
    static func option(_ name: String, _ set: String, default reset: String) -> AccountTrait {
        AccountTrait(name, addStatement: Change("ALTER USER", set), removeStatement: Change("ALTER USER", reset))
    }

    /// A trait that only an operator may add or remove.
    static func manualOnly(_ name: String) -> AccountTrait {
        AccountTrait(name, addStatement: nil, removeStatement: nil)
    }
}

extension [AccountTrait] {
    /// A short list of trait names for a message, which the cluster truncates to 600 characters.
    var summary: String { map(\.name).summary }
}

extension [String] {
    /// The first three elements and a count of the rest.
    var summary: String { prefix(3).joined(separator: ", ") + (count > 3 ? " and \(count - 3) more" : "") }
}
