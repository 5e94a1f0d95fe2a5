internal import CommandLine
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import Operator

/// The directory in which `conclave dev` keeps its clusters.
struct DevDirectory {
    let path: String
    let isTemporary: Bool

    /// - Parameters:
    ///   - requestedPath: The directory that the user chose, created if missing; nil for a temporary directory.
    ///   - allowsOtherFiles: Whether the directory may also contain unrelated files.
    init(_ requestedPath: String?, allowsOtherFiles: Bool) throws {
        isTemporary = requestedPath == nil
        let directoryPath: String
        if let requestedPath {
            directoryPath = try RawSetting(text: requestedPath, origin: "--directory").parse(SettingParser.path)
            try DurableFile.makeDirectory(directoryPath)
        } else {
            directoryPath = try Self.makeTemporary()
        }
        // Make the path absolute, since the user's other terminal has a different working directory.
        guard let resolved = realpath(directoryPath, nil) else {
            throw FileFailure(operation: .open, path: directoryPath, errno: errno)
        }
        path = String(cString: resolved)
        free(resolved)
        let names = DataDirectory(path: path).entryNames(excluding: "")
        let isEmptyOrHasCluster = names.isEmpty || names.contains { access("\(path)/\($0)/node-1", F_OK) == 0 }
        guard allowsOtherFiles || isEmptyOrHasCluster else {
            throw CommandFailure("'\(path)' holds other things; choose an empty directory, or a new one")
        }
    }

    private static func makeTemporary() throws(CommandFailure) -> String {
        var template = Array("\(EnvironmentVariables.text("TMPDIR") ?? "/tmp")/conclave-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw CommandFailure(
                "cannot make a temporary directory: \(String(cString: strerror(errno))); name one with --directory")
        }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    func removeIfTemporary() { if isTemporary { try? FileManager.default.removeItem(atPath: path) } }
}
