internal import CommandLine
internal import Crypto
internal import Glibc
internal import SecretReader

extension Template {
    /// Refuses to erase a file with an empty template, which is what a failed pipe or an interrupted save leaves.
    func checkCanReplace(_ file: OutputFile) throws(CommandFailure) {
        guard let blankText, let location = try? file.locate(), let status = location.status, status.st_size > 0 else {
            return
        }
        if location.hasContent(blankText.withUnsafeBytes { SecretBytes(copying: $0) }) { return }
        throw CommandFailure(
            "the template '\(path)' is empty; check the program that wrote it, or delete '\(file.path)'")
    }
}
