extension Principal {
    /// Whether the caller is its account's root, using either a long-term key or a session.
    package var isRoot: Bool {
        switch kind {
        case .root: true
        case .user, .anonymous: false
        case .session(let session): session.source == .root
        }
    }
}

extension Session {
    /// The name that distinguishes console sessions from other root or user sessions, which have no name.
    package static let consoleSessionName = "console"

    /// Whether this is a console session, which has all the permissions of the access key that opened it.
    package var isConsoleSession: Bool {
        switch source {
        case .root, .user: name == Self.consoleSessionName
        // For these sessions the caller chooses the name, so it proves nothing.
        case .role, .federatedUser: false
        }
    }
}
