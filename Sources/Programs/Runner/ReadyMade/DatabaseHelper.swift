internal import CommandLine
internal import Crypto
internal import Glibc
internal import JSON
internal import Processes
internal import RotationClient

/// Runs `conclave-database`, the helper that links the database client libraries. It runs in the sandbox and has no
/// cluster credentials.
struct DatabaseHelper: Sendable {
    private static let name = "conclave-database"
    private static let sandboxPath = "/var/runtime/" + name
    private static let sandboxLibraryPath = "/var/runtime/lib"

    /// The directory from which this process loaded the Swift runtime. Nil if it is statically linked, as in a release.
    private static let swiftLibraryDirectory: String? = {
        let library = "/libswiftCore.so"
        let line = (try? TextFile.read("/proc/self/maps"))?.split(separator: "\n").first { $0.hasSuffix(library) }
        return line.map { String($0.drop { $0 != "/" }.dropLast(library.count)) }
    }()

    let sandbox: Sandbox

    func send(_ request: SecretBytes, for invocation: ClaimedInvocation) async throws -> StepResult {
        var job = Sandbox.Job(command: [Self.sandboxPath], memoryMiB: invocation.memoryMiB)
        job.input = request
        // The helper finds the system's authorities by itself, and must not take them for an explicit choice.
        if !sandbox.hasOwnTrustFile { job.environment["SSL_CERT_FILE"] = nil }
        job.fileSystem.mount(try Self.findExecutable(), at: Self.sandboxPath)
        if let libraries = Self.swiftLibraryDirectory {
            job.fileSystem.mount(libraries, at: Self.sandboxLibraryPath)
            job.environment["LD_LIBRARY_PATH"] = Self.sandboxLibraryPath
        }
        let result = try await sandbox.run(job, ProcessTimer(.seconds(invocation.timeoutSeconds)))
        guard case .exited(let status) = result.exitStatus else { throw result.exitStatus.failure(of: invocation) }
        // Skip lines that are not the helper's JSON, since client libraries print their own warnings.
        let answers = result.lines.compactMap { try? JSONReader.read($0.utf8.span.bytes) }
        guard let answer = answers.last(where: { $0["message"] != nil }), let message = answer["message"]?.text
        else {
            let hint = status == 127 ? " Are libpq and libmariadb installed?" : ""
            throw FunctionFailure.unavailable("\(Self.name) ended with status \(status) and no answer.\(hint)")
        }
        // An upgrade replaces the two programs one after the other, and a helper of release 0.13.0 sends no report.
        var report = answer["report"].map { StepReport($0) } ?? StepReport(parsing: message, isError: status != 0)
        guard status == 0 else {
            var failure = FunctionFailure("DatabaseError", message)
            failure.isWrongPassword = answer["code"]?.text == "WrongPassword"
            failure.report = report
            throw failure
        }
        let notesText = report.notes.text
        if answer["code"]?.text == "NoSessionsLeft" { report.notes.sessions = .noneLeft }
        if let reason = answer["remainingSessions"]?.text { report.notes.sessions = .mayRemain(reason) }
        return StepResult(
            summary: message.hasSuffix(notesText) ? String(message.dropLast(notesText.count)) : message, report: report)
    }

    private static func findExecutable() throws -> String {
        let folder = "/" + (try ChildProcess.executablePath()).split(separator: "/").dropLast().joined(separator: "/")
        guard
            let path = ["\(folder)/\(name)", "\(folder)/../libexec/conclave/\(name)"].first(where: { (path: String) in
                access(path, X_OK) == 0
            })
        else {
            throw FunctionFailure.unavailable(
                "The runner finds no \(name), neither beside its executable nor in ../libexec/conclave.")
        }
        return path
    }
}
