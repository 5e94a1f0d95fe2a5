internal import API
internal import CommandLine
internal import RotationClient
internal import Secrets
internal import State

/// Keeps Conclave's own clients from deleting a secret without which another one would stop rotating.
final class NeededSecretGuard: DeletionGuard {
    /// Limits a message, and the permission checks for it.
    private static let namesMax = 5

    private let needs: NeededSecrets

    init(needs: NeededSecrets) { self.needs = needs }

    /// AWS deletes such a secret. ``NeededSecretFindings`` then reports its rotations.
    func applies(to record: SecretRecord, in store: StateStore) -> Bool { false }

    func refusal(toDelete record: SecretRecord, in store: StateStore) throws -> DeletionRefusal? {
        guard record.deletion == nil, record.primaryRegion == nil else { return nil }
        let name = record.name.rawValue
        let uses = try needs.uses { $0.key == record.key && $0.suffix ?? record.suffix == record.suffix }
        if let purpose = uses.first?.purpose {
            let count = uses.count
            return DeletionRefusal(about: uses.prefix(Self.namesMax).map(\.rotated)) { visible in
                let example = visible.first?.name.rawValue ?? "SECRET"
                return "\(name) is not deleted, because it is \(purpose.rawValue) for the rotation of "
                    + "\(Self.list(visible, of: count)). First delete each rotated secret, set its rotation up without "
                    + "\(name), or turn its rotation off with '\(Self.cancelCommand) \(example)'."
            }
        }
        let rotation = try store.rotations.report(of: record).rotation
        guard rotation.isEnabledOrDormant else { return nil }
        // Without the administrator, alternating users would become one user, whose logins fail at each rotation.
        let administrator = rotation.settings?.boundLogin?.administrator == nil ? "" : " --admin ADMINISTRATOR"
        let followers = try store.rotations.followers(of: record).map { store.secrets.arn(of: $0) }
        guard !followers.isEmpty else { return nil }
        return DeletionRefusal(about: Array(followers.prefix(Self.namesMax))) { visible in
            "\(name) is not deleted, because its rotation also rotates \(Self.list(visible, of: followers.count)). "
                + "Delete the followers first. To keep them, run '\(Self.cancelCommand) \(name)', delete \(name), and "
                + "run 'conclave secret rotate \(visible.first?.name.rawValue ?? "FOLLOWER") --every 30d\(administrator)'."
        }
    }

    private static let cancelCommand = "conclave with aws secretsmanager cancel-rotate-secret --secret-id"

    private static func list(_ visible: [SecretARN], of count: Int) -> String {
        visible.isEmpty
            ? "\(count.counted("secret")) that you may not see" : visible.map(\.name.rawValue).listed(of: count)
    }

    func everySecond() {}
}
