package import Glibc

/// Decides from owner and mode whether a file or directory is private enough.
///
/// Root may have access, since it cannot be excluded anyway. A group may have access if this process belongs to it:
/// that is how platforms hand files to a service (Kubernetes' `fsGroup`, Debian's `ssl-cert`), and they also apply it
/// to files that this program wrote. Other users may not have access.
package struct FileAccess: Equatable, Sendable {
    package var owner: uid_t
    package var group: gid_t
    package var mode: mode_t

    package init(owner: uid_t, group: gid_t, mode: mode_t) {
        self.owner = owner
        self.group = group
        self.mode = mode
    }

    package init(_ status: stat) { self.init(owner: status.st_uid, group: status.st_gid, mode: status.st_mode) }

    /// A user and its groups.
    package struct Identity: Sendable {
        package var user: uid_t
        package var groups: Set<gid_t>
        /// The user who has started the process with sudo, and could read its keys in any case.
        var sudoUser: uid_t?

        package init(user: uid_t, groups: Set<gid_t>) {
            self.user = user
            self.groups = groups
        }

        /// The identity of this process.
        package static var current: Identity {
            var groups = [gid_t](repeating: 0, count: Int(max(0, getgroups(0, nil))))
            let count = getgroups(CInt(groups.count), &groups)
            return Identity(user: geteuid(), groups: Set(groups.prefix(Int(max(0, count)))).union([getegid()]))
        }

        /// Like ``current``, but accepts the files of the user who ran sudo. Not for directories, in which the process
        /// would leave files that their owner cannot use.
        static var currentReader: Identity {
            var identity = current
            identity.sudoUser = getenv("SUDO_UID").flatMap { uid_t(String(cString: $0)) }
            return identity
        }
    }

    /// The reason that a file is not private enough.
    package enum PrivacyViolation: Sendable {
        case ownedByOtherUser
        case worldAccessible
        case accessibleToOtherGroup
    }

    /// Returns nil if the file is private enough for a process with the given identity.
    package func violation(for process: Identity) -> PrivacyViolation? {
        if owner != process.user && owner != 0 && owner != process.sudoUser { return .ownedByOtherUser }
        if mode & S_IRWXO != 0 { return .worldAccessible }
        // Group 0 is allowed because it is root's. Also, on a file with an ACL, such as a systemd credential, the group
        // bits are the ACL mask rather than the group's permissions (acl(5)).
        if mode & S_IRWXG != 0 && group != 0 && !process.groups.contains(group) { return .accessibleToOtherGroup }
        return nil
    }
}
