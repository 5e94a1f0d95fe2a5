internal import AWSClient
internal import Crypto
package import HTTPClient
internal import Keyring

/// The IAM user of a function runner. It has only the permissions that a runner needs.
package struct RunnerUser {
    package typealias Connect = @Sendable () async throws -> HTTPSConnection

    private static let policy = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Resource":"*",\
        "Action":["conclave:ReceiveInvocations","conclave:GetFunctionCode","conclave:CompleteInvocation"]}]}
        """

    package let name: String
    private let region: String
    private let connect: Connect

    package init(name: String, region: String, connect: @escaping Connect) {
        self.name = name
        self.region = region
        self.connect = connect
    }

    /// Creates the user and an access key, unless `file` already has a key that the cluster accepts.
    ///
    /// - Parameter otherFiles: The credentials files of other regions. With shared accounts, one region's key works in
    ///   all of them, and only the accounts' home region can create keys.
    func provideKey(in file: String, otherFiles: [String], root: AccessCredentials?) async throws {
        if let key = Self.key(in: file), try await account(of: key) != nil { return }
        guard let root, let account = try await account(of: root) else {
            throw ClientFailure("the file 'env' has no key that works")
        }
        for key in otherFiles.compactMap(Self.key) where try await self.account(of: key) == account {
            return try Self.write(key, to: file)
        }
        _ = try await create(as: root)
        // Delete an old key, since its secret is lost and a user can have at most two keys.
        if let oldKeyID = try await iam("ListAccessKeys", as: root).text("AccessKeyId") {
            try await iam("DeleteAccessKey", [("AccessKeyId", oldKeyID)], as: root)
        }
        try Self.write(try await createKey(as: root), to: file)
    }

    /// Creates the user with a runner's permissions. Returns its ARN, or nil if it existed before.
    func create(as root: AccessCredentials) async throws -> String? {
        let arn = try await iam("CreateUser", as: root).text("Arn")
        try await iam("PutUserPolicy", [("PolicyName", "run-functions"), ("PolicyDocument", Self.policy)], as: root)
        return arn
    }

    func createKey(as caller: AccessCredentials) async throws -> AccessCredentials {
        let createdKey = try await iam("CreateAccessKey", as: caller)
        guard let id = createdKey.text("AccessKeyId"), let secret = createdKey.secret("SecretAccessKey") else {
            throw ClientFailure("the cluster's answer holds no key")
        }
        return AccessCredentials(accessKeyID: id, secret: secret)
    }

    static func key(in file: String) -> AccessCredentials? {
        try? ClientIdentity.profile("default", file: file).userCredentials()
    }

    static func write(_ key: AccessCredentials, to file: String) throws {
        let text = SecretBytes(
            "[default]\naws_access_key_id = \(key.accessKeyID)\naws_secret_access_key = ", key.secret, "\n")
        try PrivateFile.write(text.bytes, to: file)
    }

    /// Returns the key's account; nil if the cluster rejects the key.
    func account(of key: AccessCredentials) async throws -> String? {
        XMLAnswer(
            body: try await send("sts", [("Action", "GetCallerIdentity"), ("Version", "2011-06-15")], as: key).body
        ).text("Account")
    }

    @discardableResult
    func iam(_ action: String, _ form: [(name: String, value: String)] = [], as key: AccessCredentials)
        async throws -> XMLAnswer
    {
        let answer = try await send(
            "iam", form + [("Action", action), ("Version", "2010-05-08"), ("UserName", name)], as: key)
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200 || document.text("Code") == "EntityAlreadyExists" else {
            throw ClientFailure(status: answer.status, code: document.text("Code"), message: document.text("Message"))
        }
        return document
    }

    private func send(_ service: String, _ form: [(name: String, value: String)], as key: AccessCredentials)
        async throws -> ClientResponse
    {
        let connection = try await connect()
        // A connection that fails closes itself.
        let answer = try await connection.query(form, of: service, as: key, region: region)
        await connection.close()
        return answer
    }
}
