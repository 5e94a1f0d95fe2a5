internal import CommandLine
internal import Replicas

/// What a restore to a time has undone: the differences between the restored state and the backup's newest one.
struct UndoneChanges: Encodable {
    /// The number of items that the text shows of each list.
    static let textItemsMax = DifferenceList.textItemsMax

    /// The time up to which changes are listed.
    var listedUntil: String
    /// Why the backup's changes after ``listedUntil`` are not listed; nil if it has none.
    var incompleteReason: String?
    var reactivatedAccessKeys: DifferenceList
    var lostAccessKeys: DifferenceList
    var rights: DifferenceList
    var kms: DifferenceList
    var rotations: DifferenceList
    /// Everything else that may control access, such as receivers, regions and rows that are not understood.
    var settings: DifferenceList
    var deletions: DifferenceList
    /// The items with later values, except for those in ``rotations``.
    var values: DifferenceList
    /// The number of changed secrets that are not in ``rotations``.
    var otherSecrets = 0
    var parameters = 0

    init(listedUntil: String, itemsMax: Int) {
        self.listedUntil = listedUntil
        let empty = DifferenceList(limit: itemsMax)
        (reactivatedAccessKeys, lostAccessKeys, rights, kms, rotations) = (empty, empty, empty, empty, empty)
        (settings, deletions, values) = (empty, empty, empty)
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
                action: "Expect the restored passwords to be refused; 'conclave operator resume' checks the logins. "
                    + "Set them in the databases again, or take the newer ones from the backup."),
            settings.text(title: "Settings that are reverted", action: "Repeat each change that you still want."),
            deletions.text(title: "Deleted secrets and parameters that are back", action: "Delete them again."),
            values.text(title: "Later values that this cluster lacks", action: "They stay in the backup."),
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
            "the restore is complete, but what it has undone is known only up to \(listedUntil): \($0.asOneLine). "
                + "Access keys and rights that were revoked after that work again; look for them in the audit trail."
        }
    }
}
