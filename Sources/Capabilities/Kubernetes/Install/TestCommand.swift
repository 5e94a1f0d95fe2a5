internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import JSON

/// `conclave kubernetes test`: the pod of `helm test`.
struct TestCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "test", abstract: "Write a secret, read it back, and delete it.",
        discussion:
            "Example:\n  conclave kubernetes test --endpoint-url https://conclave:8443 --region us-east-1 --ca-file ca.pem"
    )

    @OptionGroup var cluster: ClusterOptions

    func run() async throws {
        guard let id = EnvironmentVariables.text("AWS_ACCESS_KEY_ID"),
            let secret = EnvironmentVariables.secret("AWS_SECRET_ACCESS_KEY")
        else {
            throw CommandFailure(
                "no access key: put AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY into the administrator's Secret")
        }
        let key = AccessCredentials(accessKeyID: id, secret: secret)
        let token = UUID().uuidString.lowercased()
        let value = FetchedSecretValue(isText: false, bytes: .random(count: 32))
        let name = "conclave/helm-test-\(token)"
        try await cluster.connect(caCertificate: nil) { connection in
            @discardableResult
            func call(_ operation: String, _ write: (inout JSONWriter) -> Void) async throws -> SecretsAnswer {
                let answer = try await connection.call(operation, as: key, region: cluster.region, write)
                guard answer.status == 200 else {
                    throw CommandFailure("\(operation) failed: \(answer.refusal)")
                }
                return answer
            }
            try await call("CreateSecret") { json in
                json.member("Name", name)
                json.member("SecretBinary", base64: value.bytes)
                json.member("ClientRequestToken", token)
            }
            let readValue = try await call("GetSecretValue") { $0.member("SecretId", name) }.value
            try await call("DeleteSecret") { json in
                json.member("SecretId", name)
                json.member("ForceDeleteWithoutRecovery", true)
            }
            guard readValue == value else {
                throw CommandFailure("\(name) was read back with another value; run 'conclave status'")
            }
        }
        FileHandles.print("Wrote, read and deleted the secret \(name).\n")
    }
}
