internal import CLinux
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Processes
internal import SecretReader
internal import Synchronization

/// Runs the user's editor on a file in a private, memory-backed directory.
///
/// An anonymous file would not work: editors save by renaming, and put swap files next to the file or otherwise on
/// disk.
enum Editor {
    /// Vim variants, which need ``vimOptions`` to keep them from saving parts of the text in the home directory.
    private static let vimNames = ["vim", "gvim", "nvim"]
    private static let vimOptions = " -n -i NONE -c 'set noundofile nobackup nowritebackup'"
    /// The editor's process ID; 0 while no editor is running.
    private static let editorPID = Atomic<pid_t>(0)

    /// - Parameter suffix: The file name extension, by which editors choose syntax highlighting.
    /// - Returns: The file's content after the editor has exited. The file is removed before returning.
    static func edit(_ text: SecretBytes, suffix: String) throws -> SecretBytes {
        // Keep signals from ending this process while the file exists; only SIGKILL cannot be caught. Ctrl-C and Ctrl-\
        // belong to the editor.
        let previousHandlers =
            [SIGINT, SIGQUIT].map { ($0, signal($0, SIG_IGN)) }
            + [SIGTERM, SIGHUP].map { ($0, signal($0) { Editor.forward($0) }) }
        defer { for (number, handler) in previousHandlers { signal(number, handler) } }
        let directory = try makeDirectory()
        defer {
            do { try FileManager.default.removeItem(atPath: directory) } catch {
                FileHandles.printToStandardError("Remove '\(directory)': it may hold the value.")
            }
        }
        let path = "\(directory)/secret\(suffix)"
        let file = try OwnedDescriptor(open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600), "create '\(path)'")
        guard text.withUnsafeBytes({ FileHandles.writeUnescaped($0, to: file.rawValue) }) else {
            throw CommandFailure(attempt: "write '\(path)'")
        }
        withExtendedLifetime(file) {}
        try run(on: path)
        return try ValueInput.read(file: path)
    }

    private static func forward(_ signal: CInt) {
        let editor = editorPID.load(ordering: .relaxed)
        if editor > 0 { kill(editor, signal) }
    }

    private static func makeDirectory() throws -> String {
        for parent in [EnvironmentVariables.text("XDG_RUNTIME_DIR"), "/dev/shm", "/tmp"].compactMap({ $0 })
        where linux_is_in_memory(parent) == 1 {
            var template = Array("\(parent)/conclave.XXXXXX".utf8CString)
            if let path = template.withUnsafeMutableBufferPointer({
                $0.baseAddress.flatMap { mkdtemp($0) }.map { String(cString: $0) }
            }) {
                return path
            }
        }
        throw CommandFailure("no writable directory in memory was found; set XDG_RUNTIME_DIR to a directory on a tmpfs")
    }

    /// Builds the shell command. As in git, the variable is interpreted by the shell. A simple command is run with
    /// `exec`, so that signals reach the editor.
    private static func command(_ editor: String) -> String {
        let program = String(editor.split(separator: " ").first ?? "")
        guard !program.contains("="), !editor.contains(where: ";&|(\n".contains) else {
            return "trap : INT QUIT; \(editor)"
        }
        return "exec \(editor)\(isVim(program) ? vimOptions : "")"
    }

    /// Also detects Vim under another name, since `vi` and `editor` are often links to it.
    private static func isVim(_ program: String) -> Bool {
        let candidates =
            program.contains("/")
            ? [program] : (EnvironmentVariables.text("PATH") ?? "").split(separator: ":").map { "\($0)/\(program)" }
        let file = candidates.first { access($0, X_OK) == 0 }.flatMap { realpath($0, nil) }
        defer { free(file) }
        let names = [program, file.map { String(cString: $0) } ?? ""].compactMap { $0.split(separator: "/").last }
        return names.contains { name in vimNames.contains { name.hasPrefix($0) } }
    }

    private static func run(on path: String) throws {
        let editor = EnvironmentVariables.text("EDITOR") ?? EnvironmentVariables.text("VISUAL") ?? "vi"
        let child = try ChildProcess.startInForeground("\(command(editor)) \(path.shellQuoted)")
        editorPID.store(child, ordering: .relaxed)
        defer { editorPID.store(0, ordering: .relaxed) }
        guard let exit = ChildProcess.wait(for: child) else { throw CommandFailure(attempt: "wait for the editor") }
        guard exit != .success else { return }
        throw CommandFailure("the editor '\(editor)' \(exit), so nothing was stored; EDITOR chooses the editor")
    }
}
