internal import CommandLine
internal import Glibc

/// Where the backup's directory lies, found without a call to the share that holds it, since that may hang.
struct BackupLocation {
    private static let linkCountMax = 40

    /// The directory's path, with the links outside the share resolved.
    let path: String
    /// The nearest directory above the share, or above the place where a share could be mounted later.
    let localParent: String

    /// - Parameter directory: An absolute path.
    /// - Parameter shares: The mount points that may fail while the node runs.
    init(_ directory: String, shares: Set<String>) {
        func joined(_ names: some Collection<String>) -> String { "/" + names.joined(separator: "/") }
        var local: [String] = []
        var rest = directory.split(separator: "/").map(String.init)
        var linkCount = 0
        while let name = rest.first, !shares.contains(joined(local)), linkCount < Self.linkCountMax {
            let next = joined(local + [name])
            var status = stat()
            if name == "." || name == ".." {
                local = name == "." ? local : local.dropLast()
            } else if shares.contains(next) {
                local.append(name)
            } else if lstat(next, &status) != 0 {
                break
            } else if let target = Self.linkTarget(next) {
                linkCount += 1
                local = target.hasPrefix("/") ? [] : local
                rest.insert(contentsOf: target.split(separator: "/").map(String.init), at: 1)
            } else {
                local.append(name)
            }
            rest.removeFirst()
        }
        path = joined(local + rest)
        localParent = joined(local.dropLast())
    }

    /// Takes every mount for a share, except those that hold the data directory, which the node needs in any case.
    init(_ directory: String, dataDirectory: String) throws {
        let mountPoints = Self.mountPoints(in: try TextFile.read("/proc/self/mountinfo"))
        self.init(
            directory, shares: Set(mountPoints.filter { $0 != "/" && !(dataDirectory + "/").hasPrefix($0 + "/") }))
    }

    /// Parses the table that proc_pid_mountinfo(5) describes.
    static func mountPoints(in table: String) -> [String] {
        let escapes = [(#"\040"#, " "), (#"\011"#, "\t"), (#"\012"#, "\n"), (#"\134"#, "\\")]
        return table.split(separator: "\n").compactMap { $0.split(separator: " ").dropFirst(4).first }.map { field in
            escapes.reduce(String(field)) { $0.replacing($1.0, with: $1.1) }
        }
    }

    private static func linkTarget(_ path: String) -> String? {
        var bytes = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = readlink(path, &bytes, bytes.count)
        return count > 0 ? String(decoding: bytes[..<count].map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self) : nil
    }
}
