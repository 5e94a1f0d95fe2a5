import Access
import Foundation
import Identities

@testable import Crypto

@testable import State

/// A caller with credentials, as an SDK holds them.
struct TestCaller: Sendable {
    let service: TestService
    let signer: RequestSigner
    /// The session token, for temporary credentials.
    var token: String?

    var accessKeyID: String { signer.accessKeyID }

    /// Calls an action of STS or IAM.
    func call(_ action: String, _ parameters: [String: String] = [:], of name: String = "sts") async throws
        -> TestAnswer
    {
        let form = TestService.form(action, parameters)
        var signer = signer
        signer.service = name
        let headers =
            [("host", TestService.host), ("content-type", "application/x-www-form-urlencoded")]
            + (token.map { [("x-amz-security-token", $0)] } ?? [])
        let signature = signer.sign(
            headers: headers.map { (name: $0.0, value: $0.1) }, body: form.utf8.span.bytes,
            now: service.now.millisecondsSince1970)
        return try await service.send(headers: headers + signature.map { ($0.name, $0.value) }, body: form)
    }

    /// Calls an action that issues credentials, and returns a caller that uses them.
    func session(_ action: String, _ parameters: [String: String] = [:]) async throws -> TestCaller {
        try service.session(try await call(action, parameters))
    }

    /// The caller's ARN, as the service sees it.
    func arn() async throws -> String? { try await call("GetCallerIdentity").element("Arn") }

    /// Calls GetSecretValue.
    func read(_ secret: String) async throws -> TestAnswer {
        try await service.call("GetSecretValue", ["SecretId": secret], as: signer, token: token)
    }
}

extension TestService {
    static func form(_ action: String, _ parameters: [String: String]) -> String {
        ["Action": action, "Version": "2011-06-15"].merging(parameters) { $1 }
            .map { "\($0.key)=\($0.value.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? "")" }.joined(
                separator: "&")
    }

    /// Calls an STS action as the root user.
    func callSTSAsRoot(_ action: String, _ parameters: [String: String] = [:]) async throws -> TestAnswer {
        try await query(Self.form(action, parameters))
    }

    /// Returns a caller that uses the credentials in `answer`.
    func session(_ answer: TestAnswer) throws -> TestCaller {
        guard let id = answer.element("AccessKeyId"), let secret = answer.element("SecretAccessKey"),
            let token = answer.element("SessionToken")
        else {
            throw UnexpectedAnswer(operation: "sts", answer: answer)
        }
        let signer = RequestSigner(
            accessKeyID: id, secret: SecretBytes(copying: secret.utf8.span.bytes), region: Self.region,
            service: "secretsmanager")
        return TestCaller(service: self, signer: signer, token: token)
    }

    @discardableResult
    func user(_ name: String, policy: String? = nil) async throws -> TestCaller {
        TestCaller(service: self, signer: try await makeUser(name, policy: policy))
    }

    /// Creates a role and returns its ARN.
    @discardableResult
    func role(
        _ name: String, path: String = "/", trust: String, policy: String? = nil, seconds: Int = 3_600,
        of account: String = account
    ) async throws -> String {
        try await changeIdentities(of: account) { identities in
            let role = try identities.createRole(
                name, path: path, trustPolicy: trust, maxSessionDuration: seconds,
                id: UniqueID.make(.role, random: SecureRandom.bytes(UniqueID.randomByteCount)),
                at: now.millisecondsSince1970 / 1_000)
            if let policy { try identities.putInlinePolicy("p", policy, on: .role(name)) }
            return role.identity.arn
        }
    }
}

/// Returns a policy with one Allow statement.
func policy(_ actions: String..., on resource: String = "*") -> String {
    jsonText([
        "Version": "2012-10-17",
        "Statement": ["Effect": "Allow", "Action": actions, "Resource": resource] as [String: any Sendable],
    ])
}

/// Returns a trust policy with one Allow statement.
func trust(
    _ principal: String = TestService.account, _ actions: [String] = ["sts:AssumeRole"],
    if condition: [String: [String: String]] = [:]
) -> String {
    let statement: [String: any Sendable] = [
        "Effect": "Allow", "Principal": ["AWS": principal], "Action": actions, "Condition": condition,
    ]
    return jsonText(["Version": "2012-10-17", "Statement": statement])
}

extension TestAnswer {
    /// Returns the text of the first XML element with this name.
    func element(_ name: String) -> String? {
        guard let start = body.range(of: "<\(name)>"),
            let end = body.range(of: "</\(name)>", range: start.upperBound..<body.endIndex)
        else {
            return nil
        }
        return [("&quot;", "\""), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")].reduce(
            String(body[start.upperBound..<end.lowerBound])
        ) {
            $0.replacingOccurrences(of: $1.0, with: $1.1)
        }
    }

    /// The answer parsed as an XML error.
    var error: TestRefusal { TestRefusal(status: status, type: element("Code") ?? "", message: element("Message")) }
}
