internal import API
internal import Access

/// A caller with long-term credentials: a root or a user. Only such callers may request session or federation tokens
/// (iam-api.md 10.3).
struct LongTermCaller {
    static let durationShape = SessionShapes.seconds(900...129_600)
    private static let defaultDurationSeconds = 43_200
    /// Maximum duration of a root session, in seconds.
    static let rootSecondsMax = 3_600

    /// Nil if the caller is the account root.
    let user: Principal.User?

    init(_ call: Call) throws(APIError) {
        switch call.principal.kind {
        case .root: user = nil
        case .user(let user): self.user = user
        case .session, .anonymous:
            throw APIError(.accessDenied, "Cannot call \(call.endpoint.operation.name) with session credentials")
        }
    }

    func duration(_ seconds: Int?) -> Int {
        min(seconds ?? Self.defaultDurationSeconds, user == nil ? Self.rootSecondsMax : .max)
    }
}
