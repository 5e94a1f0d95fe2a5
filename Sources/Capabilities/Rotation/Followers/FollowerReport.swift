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
    /// Names the followers that the last rotation has not written. Its last step leaves no notes, since the rotation
    /// ends as soon as the label moves.
    let notes: [String]

    init(of report: RotationReport, in store: StateStore) throws {
        let records = try store.rotations.followers(of: report.record)
        followers = records.map(\.name.rawValue)
        let token = report.rotation.lastRotationEvents.last?.token
        let startedAt = report.rotation.events.first { $0.kind == .started && $0.token == token }?.at
        notes = records.filter { follower in
            guard let startedAt, let current = follower.version(labelled: .current) else { return false }
            return current.createdAt < startedAt
        }.map {
            "\($0.name.rawValue) has not got the new login. Either the function may not write it, or it has a password "
                + "of its own"
        }
        let record = report.record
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
