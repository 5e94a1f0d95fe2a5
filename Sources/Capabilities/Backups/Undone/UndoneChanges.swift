internal import CommandLine

/// What a restore to a time has undone: the differences between the restored state and the backup's newest one.
struct UndoneChanges: Encodable {
    /// An identity, key or secret that differs in the later state. It never holds a value or a policy's text.
    struct Item: Encodable {
        /// What happened after the restored time.
        enum Change: String, Encodable {
            case created, deleted, changed, activated, deactivated, rotated
            /// Deleted, and created again under the same name.
            case replaced
            /// A rotation had begun, and may have set its password.
            case rotating
        }

        let type: String
        /// An ARN, or the ID of an access key or a grant.
        let name: String
        /// The ARN of an access key's user, or of a grant's key.
        var owner: String?
        let change: Change
        /// The settings that differ.
        var attributes: [String]?

        var text: String {
            let subject = "\(type.replacing("-", with: " ")) \(name)" + (owner.map { " of \($0)" } ?? "")
            let details = attributes.map { " (\($0.joined(separator: ", ")))" } ?? ""
            return "\(subject): \(change.rawValue)\(details)".asOneLine
        }
    }

    /// Counts all items, and keeps the first ones.
    struct List: Encodable {
        private let limit: Int
        private var items: [Item] = []
        private(set) var count = 0

        init(limit: Int) { self.limit = limit }

        mutating func append(_ item: Item) {
            if count < limit { items.append(item) }
            count += 1
        }

        func encode(to encoder: any Encoder) throws { try items.encode(to: encoder) }

        fileprivate func text(title: String, action: String) -> String {
            guard count > 0 else { return "" }
            let remainder =
                count > items.count
                ? "  and \(count - items.count) more, which a restore with --format json lists\n" : ""
            return "\n\(title) (\(count)). \(action)\n" + items.map { "  \($0.text)\n" }.joined() + remainder
        }
    }

    /// The number of items that the text shows of each list.
    static let textItemsMax = 20

    /// The time up to which changes are listed.
    var listedUntil: String
    /// Why the backup's changes after ``listedUntil`` are not listed; nil if it has none.
    var incompleteReason: String?
    var reactivatedAccessKeys: List
    var lostAccessKeys: List
    var rights: List
    var kms: List
    var rotations: List
    /// The number of changed secrets that are not in ``rotations``.
    var otherSecrets = 0
    var parameters = 0

    init(listedUntil: String, itemsMax: Int) {
        self.listedUntil = listedUntil
        let empty = List(limit: itemsMax)
        (reactivatedAccessKeys, lostAccessKeys, rights, kms, rotations) = (empty, empty, empty, empty, empty)
    }

    var text: String {
        let lists = [
            reactivatedAccessKeys.text(
                title: "Access keys that work again",
                action: "Delete or deactivate them before clients can reach this cluster."),
            lostAccessKeys.text(title: "Access keys that no longer work", action: "Give their users new keys."),
            rights.text(
                title: "Identities and policies that are reverted",
                action: "Repeat each change that you still want, above all those that took rights away."),
            kms.text(
                title: "KMS keys, aliases and grants that are reverted",
                action: "Repeat each change that you still want. What a later key or key material encrypted cannot be "
                    + "decrypted here."),
            rotations.text(
                title: "Secrets whose password a rotation changed",
                action: "Expect the restored passwords to be refused; 'conclave rotation resume' checks the logins. "
                    + "Set them in the databases again, or take the newer ones from the backup."),
            otherSecrets + parameters == 0
                ? "" : "\nOther secrets that are reverted: \(otherSecrets). Parameters: \(parameters).\n",
        ].joined()
        guard lists.isEmpty else { return "This undoes what happened later, up to \(listedUntil):\n\(lists)\n" }
        return incompleteReason == nil
            ? "No access key, identity, policy, KMS key, secret or parameter changed later, up to \(listedUntil).\n"
            : ""
    }

    var warning: String? {
        incompleteReason.map {
            "Warning: the restore is complete, but what it has undone is known only up to \(listedUntil): \($0.asOneLine). "
                + "Access keys and rights that were revoked after that work again; look for them in the audit trail."
        }
    }
}
