internal import CommandLine
internal import Crypto
internal import Keyring

/// Records how far the setup of a node has come. It holds no secret, and outlives a wiped data directory.
struct SetupProgress: Codable {
    enum Phase: String, Codable {
        /// The data directory holds at most what an interrupted step has left.
        case preparing
        /// The node exists, and the result has not been shown.
        case starting
        case done
    }

    /// What a new cluster has yet to hand out.
    struct Founding: Codable {
        let account: String
        let shareCount: Int
        let shareThreshold: Int
    }

    struct Restore: Codable {
        /// The argument of `--at`; nil for the latest state.
        let moment: String?
    }

    var phase = Phase.done
    var founding: Founding?
    /// The region that an unfinished run has chosen.
    var region: String?
    var restore: Restore?
    /// The IDs of the root keys that setup has created, and has neither shown nor deactivated.
    var unshownRootKeys: [String] = []

    /// Returns nil if setup has not run on this machine.
    static func read() throws -> Self? {
        guard PrivateFile.exists(PackageFiles.progress) else { return nil }
        let json = SecretBytes(utf8: try TextFile.read(PackageFiles.progress))
        guard let progress = try? JSONText.value(Self.self, from: json) else {
            throw CommandFailure("'\(PackageFiles.progress)' is damaged; delete it, and run this again")
        }
        return progress
    }

    static func update(_ change: (inout Self) -> Void) throws {
        var progress = try read() ?? Self()
        change(&progress)
        try PackageFiles.write(SecretBytes(utf8: JSONText.line(progress)), to: PackageFiles.progress)
    }
}
