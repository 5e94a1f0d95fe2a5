import Testing

@testable import APISupport
@testable import SecretsManagerSupport

private let syntaxError = TestRefusal.malformedPolicy("This resource policy contains a syntax error.")
private let unsupportedPrincipal = TestRefusal.malformedPolicy(
    "This resource policy contains an unsupported principal.")

@Suite("Resource policies", .timeLimit(.minutes(5)))
struct ResourcePolicyTests {
    static let plain =
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"arn:aws:iam::123456789012:root"},"#
        + #""Action":"secretsmanager:GetSecretValue","Resource":"*"}]}"#
    static let open =
        #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"secretsmanager:*","Resource":"*"}}"#

    @Test func `a policy is put, read, listed, and deleted`() async throws {
        let service = try TestService()
        try await service.create("s")
        #expect(try await service.ok("GetResourcePolicy", ["SecretId": "s"]).names == ["ARN", "Name", "PolicyName"])
        #expect(try await service.ok("ListResourcePolicies", ["SecretId": "s"]).body == #"{"ResourcePolicies":[]}"#)
        let put = try await service.ok("PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": Self.plain])
        #expect(put.names == ["ARN", "Name", "PolicyName"])
        #expect(put.string("PolicyName") == "default")
        let read = try await service.ok("GetResourcePolicy", ["SecretId": "s", "PolicyName": "default"])
        #expect(read.string("ResourcePolicy") == Self.plain)
        #expect(
            try await service.ok("ListResourcePolicies", ["SecretId": "s"]).body
                == #"{"ResourcePolicies":[{"PolicyName":"default"}]}"#)
        try await service.ok(
            "PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": Self.open, "PolicyName": "default"])
        #expect(try await service.ok("GetResourcePolicy", ["SecretId": "s"]).string("ResourcePolicy") == Self.open)
        for _ in 0..<2 { try await service.ok("DeleteResourcePolicy", ["SecretId": "s"]) }
        #expect(try await service.ok("GetResourcePolicy", ["SecretId": "s"]).string("ResourcePolicy") == nil)
    }

    @Test func `invalid policy requests are refused`() async throws {
        let service = try TestService()
        try await service.create("s")
        let otherName = TestRefusal.parameter("The only policy name that can be put or deleted is default.")
        let rows: [(String, [String: any Sendable], TestRefusal)] = [
            ("PutResourcePolicy", ["SecretId": "none", "ResourcePolicy": Self.plain], .notFound),
            ("GetResourcePolicy", ["SecretId": "none"], .notFound),
            ("DeleteResourcePolicy", ["SecretId": "none"], .notFound),
            ("ListResourcePolicies", ["SecretId": "none"], .notFound),
            ("ValidateResourcePolicy", ["SecretId": "in valid", "ResourcePolicy": "{}"], .invalidName),
            ("PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": Self.plain, "PolicyName": "mine"], otherName),
            ("DeleteResourcePolicy", ["SecretId": "s", "PolicyName": "mine"], otherName),
            (
                "GetResourcePolicy", ["SecretId": "s", "PolicyName": "mine"],
                .service("ResourceNotFoundException", "Secrets Manager can't find the specified resource policy.")
            ),
            ("ListResourcePolicies", ["SecretId": "s", "NextToken": "AAAA"], .nextToken),
            (
                "PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": Self.open, "BlockPublicPolicy": true],
                .service(
                    "PublicPolicyException",
                    "You can not attach a resource policy that grants Public access to your secret.")
            ),
        ]
        for (operation, members, refusal) in rows {
            #expect(try await service.call(operation, members).refusal == refusal)
        }
        #expect(try await service.ok("GetResourcePolicy", ["SecretId": "s"]).string("ResourcePolicy") == nil)
        try await service.ok("DeleteSecret", ["SecretId": "s"])
        for operation in ["PutResourcePolicy", "GetResourcePolicy", "DeleteResourcePolicy", "ListResourcePolicies"] {
            #expect(
                try await service.call(operation, ["SecretId": "s", "ResourcePolicy": Self.plain]).refusal
                    == .markedForDeletion)
        }
    }

    static let refusedDocuments: [(String, TestRefusal)] = [
        ("nonsense", syntaxError), ("", syntaxError),
        (#"{"Version":"2012-10-17"}"#, syntaxError),
        (document(["Principal": #"{"AWS":"arn:aws:iam::999999999999:root"}"#]), unsupportedPrincipal),
        (document(["Principal": #"{"AWS":["*","999999999999"]}"#]), unsupportedPrincipal),
        (plain + String(repeating: " ", count: 20_481 - plain.count), .parameter("ResourcePolicy exceeds size limit.")),
    ]

    @Test(arguments: refusedDocuments.indices)
    func `put and validate refuse the same documents, and keep the stored policy`(_ row: Int) async throws {
        let (document, refusal) = Self.refusedDocuments[row]
        let service = try TestService()
        try await service.create("s")
        try await service.ok("PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": Self.plain])
        #expect(
            try await service.call("PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": document]).refusal
                == refusal)
        #expect(
            try await service.call("ValidateResourcePolicy", ["SecretId": "s", "ResourcePolicy": document]).refusal
                == refusal)
        #expect(try await service.call("ValidateResourcePolicy", ["ResourcePolicy": document]).refusal == refusal)
        #expect(try await service.ok("GetResourcePolicy", ["SecretId": "s"]).string("ResourcePolicy") == Self.plain)
    }

    @Test func `a policy may name every account of the cluster`() async throws {
        let service = try TestService()
        try await service.create("s")
        let policy = Self.document(["Principal": #"{"AWS":["arn:aws:iam::210987654321:role/r","123456789012"]}"#])
        let put: [String: any Sendable] = ["SecretId": "s", "ResourcePolicy": policy]
        #expect(try await service.call("PutResourcePolicy", put).refusal == unsupportedPrincipal)
        try await service.makeAccount("210987654321")
        try await service.makeRole("r", in: "210987654321")
        try await service.ok("PutResourcePolicy", put)
        #expect(try await service.ok("GetResourcePolicy", ["SecretId": "s"]).string("ResourcePolicy") == policy)
    }

    @Test func `a policy is validated without being stored`() async throws {
        let service = try TestService()
        try await service.create("s")
        #expect(
            try await service.ok("ValidateResourcePolicy", ["SecretId": "s", "ResourcePolicy": Self.plain]).body
                == #"{"PolicyValidationPassed":true,"ValidationErrors":[]}"#)
        #expect(
            try await service.ok("ValidateResourcePolicy", ["ResourcePolicy": Self.open]).body
                == #"{"PolicyValidationPassed":false,"ValidationErrors":[{"CheckName":"BlockPublicPolicyCheck","ErrorMessage":"#
                + #""You can not attach a resource policy that grants Public access to your secret."}]}"#)
        #expect(try await service.ok("GetResourcePolicy", ["SecretId": "s"]).string("ResourcePolicy") == nil)
        // The secret is not looked up.
        try await service.ok("DeleteSecret", ["SecretId": "s"])
        for id in ["s", "none", "arn:aws:secretsmanager:us-east-1:123456789012:secret:none-abcdef"] {
            let answer = try await service.ok("ValidateResourcePolicy", ["SecretId": id, "ResourcePolicy": Self.plain])
            #expect(answer.json["PolicyValidationPassed"] as? Bool == true)
        }
    }

    // MARK: Building documents

    /// The fields of a valid statement, which tests override one at a time.
    static let validStatement = [
        "Effect": #""Allow""#, "Principal": #"{"AWS":"123456789012"}"#, "Action": #""secretsmanager:GetSecretValue""#,
        "Resource": #""*""#,
    ]

    static func document(_ changes: [String: String?], version: String? = #""2012-10-17""#) -> String {
        var members = validStatement
        for (name, value) in changes { members[name] = value }
        let statement = members.sorted { $0.key < $1.key }.map { "\"\($0.key)\":\($0.value)" }.joined(separator: ",")
        return "{\(version.map { "\"Version\":\($0)," } ?? "")\"Statement\":[{\(statement)}]}"
    }
}
