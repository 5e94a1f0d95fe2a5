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
    let subject: String
    /// The statements that add and remove the trait. Each is nil if a rotation cannot or must not make that change.
    let add: Change?
    let remove: Change?
    /// The subject of a trait that includes this one.
    var includedIn: String?
    /// Whether a different `add` statement means a different value. False for a privilege whose statement also repeats
    /// other privileges of the account.
    var hasValue = true

    init(_ subject: String, add: Change?, remove: Change?) {
        self.subject = subject
        self.add = add
        self.remove = remove
    }

    /// An ALTER USER option, with the clause that sets it and the clause that restores the default.
    static func option(_ subject: String, _ set: String, default reset: String) -> AccountTrait {
        AccountTrait(subject, add: Change("ALTER USER", set), remove: Change("ALTER USER", reset))
    }

    /// A trait that only an operator may add or remove.
    static func manualOnly(_ subject: String) -> AccountTrait { AccountTrait(subject, add: nil, remove: nil) }
}

extension [AccountTrait] {
    /// A short list of subjects for a message, which the cluster truncates to 600 characters.
    var summary: String { map(\.subject).summary }
}

extension [String] {
    /// The first three elements and a count of the rest.
    var summary: String { prefix(3).joined(separator: ", ") + (count > 3 ? " and \(count - 3) more" : "") }
}
