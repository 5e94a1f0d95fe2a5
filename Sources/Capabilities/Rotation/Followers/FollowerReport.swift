internal import JSON
internal import Secrets
internal import State

/// The members of DescribeRotation that say who follows whom. None depends on a password, since the answer would then
/// confirm a guess.
struct FollowerReport: Sendable {
    private let followers: [String]
    private let owner: String?
    /// Whether the owner has rotated, and its value is newer than the follower's.
    private var mayBeOutdated = false

    init(of record: SecretRecord, in store: StateStore) throws {
        followers = try store.rotations.followers(of: record).map(\.name.rawValue)
        let found = try store.rotations.owner(ofFollower: record)
        owner = found?.record.name.rawValue
        guard let found, let own = record.version(labelled: .current), let rotatedAt = found.rotation.lastRotatedAt,
            let newest = found.record.version(labelled: .current)
        else { return }
        mayBeOutdated = own.createdAt < min(rotatedAt, newest.createdAt)
    }

    func write(to json: inout JSONWriter) {
        if !followers.isEmpty { json.array("Followers", followers) { $0.string($1) } }
        json.member("Owner", ifPresent: owner)
        if mayBeOutdated { json.member("OwnerIsNewer", true) }
    }
}
