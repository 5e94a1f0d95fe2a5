import Access
import Foundation
import Identities
import Keyring
import MemoryLog
import NIOCore
import Testing

@testable import API

@testable import Crypto

@testable import State

/// Creates users, roles and policies without the IAM API, and makes calls as those principals.
extension TestService {
    /// A second account ID, for ``makeAccount(_:)``.
    static let otherAccount = "210987654321"

    struct RefusedChange: Error { var outcome: Outcome }

    /// Changes an account's identities and policies through the log.
    @discardableResult
    func changeIdentities<Output>(
        of account: String = TestService.account, _ change: (inout AccountIdentities) throws -> Output
    ) async throws -> Output {
        await withCheckedContinuation { continuation in log.applier.whenEverythingIsVisible { continuation.resume() } }
        let (mutation, output) = try identityChange(of: account, change)
        let outcome = try await withCheckedThrowingContinuation { continuation in
            log.propose(mutation) { continuation.resume(with: $0) }
        }
        guard outcome == .done else { throw RefusedChange(outcome: outcome) }
        return output
    }

    /// Builds the mutation for an identity change without proposing it. It is valid until the account's identities
    /// change again.
    func identityChange<Output>(
        of account: String = TestService.account, _ change: (inout AccountIdentities) throws -> Output
    ) throws -> (mutation: Mutation, output: Output) {
        let id = try #require(AccountID(account))
        let known = try #require(try services.identities.account(id))
        var identities = known.identities
        let output = try change(&identities)
        let rows = identities.takeChanges().map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
        let command = Command.changeIdentities(ChangeIdentities(basis: known.basis, rows: rows))
        return (Mutation(account: id, at: now, keyTerm: store.keyring.currentTerm, command: command), output)
    }

    private var nowSeconds: Int64 { now.millisecondsSince1970 / 1_000 }

    /// Creates a user with an optional inline policy, and returns a signer for its access key.
    ///
    /// - Parameter boundary: The document of a permissions boundary.
    func makeUser(
        _ name: String, policy: String? = nil, boundary: String? = nil, in account: String = TestService.account
    ) async throws -> RequestSigner {
        let id = AccessKeyID.make(
            prefix: .longTerm, account: account, random: SecureRandom.bytes(AccessKeyID.randomByteCount))
        let secret = AccessKey.randomSecret()
        let wrapped = store.keyring.wrapCredential(secret, accessKeyID: id, account: account)
        try await changeIdentities(of: account) { identities in
            let boundary = try boundary.map {
                try identities.createPolicy("\(name)-boundary", document: $0, id: newID(.policy), at: nowSeconds)
                    .identity.arn
            }
            _ = try identities.createUser(name, boundary: boundary, id: newID(.user), at: nowSeconds)
            if let policy { try identities.putInlinePolicy("p", policy, on: .user(name)) }
            _ = try identities.createAccessKey(of: .name(name), id: id, wrappedSecret: wrapped, at: nowSeconds)
        }
        return RequestSigner(accessKeyID: id, secret: secret, region: Self.region, service: "secretsmanager")
    }

    /// Creates a role with an optional inline policy.
    @discardableResult
    func makeRole(_ name: String, policy: String? = nil, in account: String = TestService.account) async throws -> Role
    {
        let trust =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"AWS":"\#(account)"},"Action":"sts:AssumeRole"}}"#
        return try await changeIdentities(of: account) { identities in
            let role = try identities.createRole(name, trustPolicy: trust, id: newID(.role), at: nowSeconds)
            if let policy { try identities.putInlinePolicy("p", policy, on: .role(name)) }
            return role
        }
    }

    /// Opens a session named `s` in a role.
    ///
    /// - Parameter policy: The session policy document.
    func openSession(in role: Role, policy: String? = nil) throws -> (signer: RequestSigner, token: String) {
        var session = Session(
            .role(id: role.identity.id, name: role.identity.name), name: "s", issuedAt: nowSeconds,
            expiresAt: nowSeconds + 3_600)
        session.policy = policy
        let account = String(role.identity.arn.split(separator: ":")[3])
        let id = AccessKeyID.make(
            prefix: .temporary, account: account, random: SecureRandom.bytes(AccessKeyID.randomByteCount))
        let credentials = try services.sessionKeys.tokens().issue(session, in: account, accessKeyID: id)
        let signer = RequestSigner(
            accessKeyID: id, secret: credentials.secret, region: Self.region, service: "secretsmanager")
        return (signer, credentials.sessionToken)
    }

    private func newID(_ prefix: UniqueID.Prefix) -> String {
        UniqueID.make(prefix, random: SecureRandom.bytes(UniqueID.randomByteCount))
    }

    // MARK: Calls

    /// Like ``call(_:json:more:)``, but signed by `signer`.
    ///
    /// - Parameter token: The session token, for temporary credentials.
    func call(_ operation: String, json body: String, as signer: RequestSigner, token: String? = nil) async throws
        -> TestAnswer
    {
        try await begin(operation, json: body, as: signer, token: token).get()
    }

    /// Starts a call signed by `signer` without awaiting it, so that a test can act while it runs.
    func begin(_ operation: String, json body: String, as signer: RequestSigner, token: String? = nil)
        -> EventLoopFuture<TestAnswer>
    {
        var headers = [
            ("host", Self.host), ("content-type", "application/x-amz-json-1.1"),
            ("x-amz-target", "secretsmanager.\(operation)"),
        ]
        if let token { headers.append(("x-amz-security-token", token)) }
        let signature = signer.sign(
            headers: headers.map { (name: $0.0, value: $0.1) }, body: body.utf8.span.bytes,
            now: now.millisecondsSince1970)
        return begin(headers: headers + signature.map { ($0.name, $0.value) }, body: body)
    }

    func call(
        _ operation: String, _ members: [String: any Sendable], as signer: RequestSigner, token: String? = nil
    ) async throws -> TestAnswer {
        try await call(operation, json: jsonText(members), as: signer, token: token)
    }

}

/// Builds policy documents and statements.
enum Document {
    static func of(_ statements: String...) -> String {
        #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    /// - Parameters:
    ///   - principal: The principal as JSON; nil for identity policies.
    ///   - condition: The condition as JSON.
    static func statement(
        _ effect: String, _ actions: [String] = ["secretsmanager:*"], not: Bool = false, on resource: String = "*",
        principal: String? = nil,
        if condition: String? = nil
    ) -> String {
        let list = actions.map { "\"\($0)\"" }.joined(separator: ",")
        return #"{"Effect":"\#(effect)","\#(not ? "NotAction" : "Action")":[\#(list)],"Resource":"\#(resource)""#
            + (principal.map { #","Principal":\#($0)"# } ?? "") + (condition.map { #","Condition":\#($0)"# } ?? "")
            + "}"
    }

    /// Returns an Allow statement.
    static func statement(
        _ actions: [String] = ["secretsmanager:*"], not: Bool = false, on resource: String = "*",
        principal: String? = nil,
        if condition: String? = nil
    ) -> String { statement("Allow", actions, not: not, on: resource, principal: principal, if: condition) }

    static let everything = of(statement())

    static let trustInEC2 =
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Service":"ec2.amazonaws.com"},"Action":"sts:AssumeRole"}]}"#
}

extension TestRefusal {
    /// AWS's exact access-denied message (iam.md 4.1).
    static func denied(_ caller: String, _ action: String, on resource: String?, _ reason: String) -> TestRefusal {
        service(
            "AccessDeniedException",
            "User: \(caller) is not authorized to perform: \(action)\(resource.map { " on resource: \($0)" } ?? "") \(reason)"
        )
    }
}
