package import AuditRecords
internal import CommandLine
internal import Glibc
package import NIOCore

/// The process at the other end of the admin socket, as the OS kernel reports it: `struct ucred` in unix(7).
package struct LocalCaller: Sendable {
    /// The caller of the request that the current task handles. Set only for audited requests.
    @TaskLocal package static var current: LocalCaller?

    private let pid: pid_t
    private let uid: uid_t
    private let gid: gid_t

    package static func of(_ channel: any Channel) async -> LocalCaller? {
        try? await (channel as? any SocketOptionProvider)?.unsafeGetSocketOption(
            level: Int(SOL_SOCKET), name: SO_PEERCRED
        ).get() as LocalCaller?
    }

    /// The caller's login UID if available, otherwise its UID. All operators act as the data directory's owner, but the
    /// login UID survives sudo.
    package var name: String {
        let login = (try? TextFile.read("/proc/\(pid)/loginuid")).flatMap { uid_t($0.trimmed) }.flatMap {
            $0 == .max ? nil : $0
        }
        return "uid:\(login ?? uid)"
    }

    package func add(to fields: inout AuditFields) {
        fields.add(.callerID, "uid:\(uid)")
        fields.add(.callerName, name)
    }
}
