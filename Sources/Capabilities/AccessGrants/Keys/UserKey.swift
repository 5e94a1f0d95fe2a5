internal import AWSClient
internal import CommandLine
internal import Encodings
internal import Telemetry

/// A user's access key, without its secret.
struct UserKey: Encodable {
    /// The age at which security audits usually require a key to be replaced. The console marks the same.
    static let oldAgeDays: Int64 = 90
    /// IAM's limit, which counts inactive keys too.
    static let countPerUserMax = 2

    let user: String
    let accessKeyId: String
    let active: Bool
    let createdAt: String
    let ageDays: Int64
    /// Nil if this region has recorded no use.
    private(set) var lastUsedAt: String?
    /// False if the caller may not read the last use.
    private(set) var lastUseChecked = false

    static func isID(_ text: String) -> Bool { text.utf8.count == 20 && text.hasPrefix("AKIA") && text.isVisibleASCII }

    fileprivate init(user: String, id: String, status: String, createdAt: String) {
        self.user = user
        accessKeyId = id
        active = status == "Active"
        self.createdAt = createdAt
        let created = UTCTime(rfc3339: createdAt)?.secondsSince1970 ?? WallClock.seconds
        ageDays = max(0, WallClock.seconds - created) / 86_400
    }

    var stateText: String { active ? "active" : "inactive" }
    var ageText: String { "\(ageDays)d" + (active && ageDays > Self.oldAgeDays ? " (old)" : "") }
    var lastUseText: String { lastUsedAt ?? (lastUseChecked ? "none recorded" : "you may not see this") }

    func withLastUse(asking client: APIClient) async throws -> UserKey {
        let answer = try await client.iam(
            "GetAccessKeyLastUsed", ["AccessKeyId": accessKeyId], ignoring: "AccessDenied")
        var key = self
        key.lastUseChecked = answer.text("UserName") != nil
        key.lastUsedAt = answer.text("LastUsedDate")
        return key
    }
}

extension APIClient {
    /// Returns a user's keys, oldest first; nil if the user does not exist.
    func keys(of user: String) async throws -> [UserKey]? {
        let answer = try await iam("ListAccessKeys", ["UserName": user], ignoring: "NoSuchEntity")
        guard answer.text("Code") == nil else { return nil }
        let name = answer.text("UserName") ?? user
        return zip(answer.texts("AccessKeyId"), zip(answer.texts("Status"), answer.texts("CreateDate"))).map {
            UserKey(user: name, id: $0, status: $1.0, createdAt: $1.1)
        }.sorted { $0.createdAt < $1.createdAt }
    }
}
