internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
internal import JSON
internal import Operator
internal import Processes

/// Creates the first node of a local cluster by running `conclave operator init` in a separate process, which holds the
/// lock on the node's data.
enum LocalClusterInitializer {
    /// An upper bound on the output of `init`.
    private static let outputByteCountMax = 4_096

    /// - Parameter variables: The environment variables to pass on, in addition to the secret access key.
    /// - Returns: The first account, and its root user's access key.
    /// - Throws: `ExitCode` if `init` fails; it has printed the reason itself.
    static func initialize(
        _ node: LocalNode, region: String, account: String?, accessKeyID: String?, variables: Set<String>
    ) throws -> (account: String, key: AccessCredentials) {
        var arguments = ["operator", "init", "--format", "json", "--data-dir", node.directory.path, "--region", region]
        arguments += ["--listen", try node.address(.api), "--peer-listen", try node.address(.peers)]
        if let account { arguments += ["--account", account] }
        if let accessKeyID { arguments += ["--access-key-id", accessKeyID] }
        let answer = try run(arguments, variables.union([EnvironmentVariables.secretAccessKey]))
        let members = try JSONReader.read(answer.bytes, secretMembers: ["secret_access_key"])
        guard case .string(let id)? = members["access_key_id"],
            case .secret(let secret)? = members["secret_access_key"],
            let account = members["account"]?.text
        else {
            preconditionFailure("`operator init` prints all three")
        }
        return (account, AccessCredentials(accessKeyID: id, secret: secret))
    }

    private static func run(_ arguments: [String], _ variables: Set<String>) throws -> SecretBytes {
        let (process, reader) = try ChildProcess.startWithPipe { pipe in
            try ChildProcess.startConclave(arguments, variables: variables, output: pipe, error: STDERR_FILENO)
        }
        defer { withExtendedLifetime(reader) {} }
        let output = try SecretBytes.readAll(from: reader.rawValue, byteCountMax: outputByteCountMax)
        if let exit = ChildProcess.wait(for: process), exit != .success { throw ExitCode.failure }
        return output
    }
}
