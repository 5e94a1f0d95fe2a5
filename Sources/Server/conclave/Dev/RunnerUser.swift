internal import Keyring
internal import OpenSSL

/// The IAM user of the runner of a cluster on this machine. It may do a runner's work and nothing else.
struct RunnerUser {
    private static let name = "conclave-runner"
    private static let policy = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Resource":"*",\
        "Action":["conclave:ReceiveInvocations","conclave:GetFunctionCode","conclave:CompleteInvocation"]}]}
        """

    let endpoint: APIEndpoint
    let authoritiesFile: String
    let region: String

    /// Makes user and key, unless the file has a key that the cluster knows.
    func provideKey(in file: String, root: AccessCredentials?) async throws {
        if let key = try? AgentIdentity.profile("default", file: file).userCredentials(),
            try await ask("sts", [("Action", "GetCallerIdentity"), ("Version", "2011-06-15")], as: key).status == 200
        {
            return
        }
        guard let root else { throw AgentFailure("the file 'env' has no key") }
        try await iam("CreateUser", as: root)
        try await iam("PutUserPolicy", [("PolicyName", "run-functions"), ("PolicyDocument", Self.policy)], as: root)
        // Its secret is lost, and a user has two keys at most.
        if let old = try await iam("ListAccessKeys", as: root).text("AccessKeyId") {
            try await iam("DeleteAccessKey", [("AccessKeyId", old)], as: root)
        }
        let made = try await iam("CreateAccessKey", as: root)
        guard let id = made.text("AccessKeyId"), let secret = made.secret("SecretAccessKey") else {
            throw AgentFailure("the answer of \(endpoint.url) holds no key")
        }
        let text = SecretBytes("[default]\naws_access_key_id = \(id)\naws_secret_access_key = ", secret, "\n")
        try PrivateFile.write(text.bytes, to: file)
    }

    @discardableResult
    private func iam(_ action: String, _ form: [(name: String, value: String)] = [], as key: AccessCredentials) async throws -> XMLAnswer {
        let answer = try await ask("iam", form + [("Action", action), ("Version", "2010-05-08"), ("UserName", Self.name)], as: key)
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200 || document.text("Code") == "EntityAlreadyExists" else {
            throw AgentFailure(status: answer.status, code: document.text("Code"), message: document.text("Message"))
        }
        return document
    }

    private func ask(_ service: String, _ form: [(name: String, value: String)], as key: AccessCredentials) async throws -> ClusterAnswer {
        let connection = try await ClusterConnection.open(endpoint, authoritiesFile: authoritiesFile)
        // A connection that fails closes itself.
        let answer = try await connection.query(form, of: service, as: key, region: region)
        await connection.close()
        return answer
    }
}
