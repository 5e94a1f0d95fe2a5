internal import AWSClient
internal import Crypto
internal import HTTPClient
internal import LoopbackServer
internal import Processes

/// Runs uploaded function code under the Lambda Runtime API. Each invocation gets its own sandbox, because it has its
/// own credentials.
package struct UploadedFunction: Sendable {
    /// How long a program may take from launch until it requests its event.
    package static let startupTimeoutSeconds = 20
    private static let taskRoot = "/var/task"
    private static let caBundlePath = "/var/runtime/cluster-ca.pem"
    /// As on Lambda, these precede the zip's libraries, which would otherwise shadow them in every program, including
    /// Python.
    private static let systemLibraries: [String] = {
        #if arch(arm64)
            let multiarch = "/usr/lib/aarch64-linux-gnu"
        #else
            let multiarch = "/usr/lib/x86_64-linux-gnu"
        #endif
        return ["/usr/local/lib", multiarch, String(multiarch.dropFirst("/usr".count)), "/lib64", "/usr/lib64"]
    }()

    let cluster: APIClient
    let sandbox: Sandbox
    let cache: CodeCache
    let python: Result<HostPython, FunctionFailure>

    func run(_ invocation: ClaimedInvocation) async throws -> FunctionOutcome {
        try await cache.withCode(of: invocation) { folder in
            var job = try makeJob(invocation, folder)
            let timer = ProcessTimer(.seconds(Self.startupTimeoutSeconds))
            let api = RuntimeAPI(invocation, timer: timer)
            let listener = try await api.listen()
            defer { listener.close() }
            job.loopbackName = api.host
            job.environment["AWS_LAMBDA_RUNTIME_API"] = "\(api.host):\(listener.port)"
            let result = try await sandbox.run(job, timer)
            return Self.outcome(api.state, result.exitStatus, invocation).with(output: result.output)
        }
    }

    private static func outcome(
        _ state: RuntimeAPI.State, _ exitStatus: WatchedProcess.ExitStatus, _ invocation: ClaimedInvocation
    ) -> FunctionOutcome {
        switch (state, exitStatus) {
        case (.answered(let outcome), _): outcome
        case (.starting, .timedOut):
            FunctionOutcome(
                FunctionFailure(
                    "Sandbox.Timedout", "The program did not ask for its event within \(startupTimeoutSeconds) seconds."
                ))
        // The exit statuses of env(1) for a program that cannot be run or found.
        case (.starting, .exited(126)), (.starting, .exited(127)):
            FunctionOutcome(
                FunctionFailure(
                    "Runtime.InvalidEntrypoint",
                    invocation.runtime.hasPrefix("provided")
                        ? "The zip has no executable 'bootstrap' at its top, or the runner's machine lacks a program or library that it needs."
                        : "The runner's Python does not start in the sandbox; its files must be readable by everybody.")
            )
        default: FunctionOutcome(exitStatus.failure(of: invocation))
        }
    }

    private func makeJob(_ invocation: ClaimedInvocation, _ codeDirectory: String) throws -> Sandbox.Job {
        var job = Sandbox.Job(
            command: [Self.taskRoot + "/bootstrap"], memoryMiB: invocation.memoryMiB, workingDirectory: Self.taskRoot)
        job.fileSystem.mount(codeDirectory, at: Self.taskRoot)
        var libraries = Self.systemLibraries + [Self.taskRoot, Self.taskRoot + "/lib"]
        if invocation.runtime.hasPrefix("python3") {
            let python = try python.get()
            job.command = [python.executable, "-m", "awslambdaric", invocation.handler]
            job.fileSystem.mountIfPresent(python.mountPaths)
            libraries.insert(python.libraryDirectory, at: 0)
        } else if !invocation.runtime.hasPrefix("provided") {
            throw FunctionFailure.configuration(
                "The runner has no runtime '\(invocation.runtime)'; it has python3.* and provided*.")
        }
        if let bundle = cluster.settings.tokenCABundle() {
            try job.fileSystem.addFile(bundle, at: Self.caBundlePath)
        } else if let caFile = cluster.settings.caFile ?? Sandbox.systemCAFile {
            try job.fileSystem.addFile(copyOf: caFile, at: Self.caBundlePath)
        }
        let url = cluster.currentEndpoint(for: "secretsmanager").url
        let defaults = [
            "SECRETS_MANAGER_ENDPOINT": url, "AWS_ENDPOINT_URL": url, "AWS_CA_BUNDLE": Self.caBundlePath,
            "LD_LIBRARY_PATH": libraries.joined(separator: ":"),
        ]
        for variables in [defaults, invocation.environmentVariables, reservedVariables(invocation)] {
            job.environment.merge(variables) { $1 }
        }
        return job
    }

    private func reservedVariables(_ invocation: ClaimedInvocation) -> [String: String] {
        let credentials = invocation.credentials
        let region = cluster.settings.region
        return [
            "_HANDLER": invocation.handler, "LAMBDA_TASK_ROOT": Self.taskRoot, "LAMBDA_RUNTIME_DIR": "/var/runtime",
            "AWS_EXECUTION_ENV": "AWS_Lambda_\(invocation.runtime)", "AWS_LAMBDA_INITIALIZATION_TYPE": "on-demand",
            "AWS_LAMBDA_FUNCTION_NAME": invocation.functionName, "AWS_LAMBDA_FUNCTION_VERSION": "$LATEST",
            "AWS_LAMBDA_FUNCTION_MEMORY_SIZE": "\(invocation.memoryMiB)",
            "AWS_LAMBDA_LOG_GROUP_NAME": "/aws/lambda/\(invocation.functionName)",
            "AWS_LAMBDA_LOG_STREAM_NAME": invocation.id,
            "AWS_REGION": region, "AWS_DEFAULT_REGION": region,
            "AWS_ACCESS_KEY_ID": credentials.accessKeyID, "AWS_SECRET_ACCESS_KEY": credentials.secret.unwipedString,
            "AWS_SESSION_TOKEN": credentials.sessionToken ?? "",
        ]
    }
}
