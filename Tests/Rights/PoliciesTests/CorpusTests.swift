import Foundation
import Testing

@testable import Policies

/// Checks decisions against a third-party corpus in the format of iam.md section 8.1. `IAM_CORPUS` names the file,
/// which holds one row per line or a JSON list of rows. The repository contains no corpus.
struct CorpusTests {
    private static let path = ProcessInfo.processInfo.environment["IAM_CORPUS"]
    /// The number of rows in the corpus that this format was designed for.
    private static let rowCount = 286

    private static let rows: [Row] = {
        guard let path, let data = FileManager.default.contents(atPath: path) else { return [] }
        if let list = try? JSONSerialization.jsonObject(with: data) as? [[String: Any]] { return list.map(Row.init) }
        return data.split(separator: UInt8(ascii: "\n")).compactMap {
            try? JSONSerialization.jsonObject(with: $0) as? [String: Any]
        }.map(Row.init)
    }()

    @Test(.enabled(if: path != nil, "on request: set IAM_CORPUS to a file of decisions"))
    func `the corpus is complete`() { #expect(Self.rows.count == Self.rowCount) }

    @Test(
        .enabled(if: path != nil, "on request: set IAM_CORPUS to a file of decisions"),
        arguments: rows.filter { !$0.hasGuards })
    func `decisions match the corpus`(_ row: Row) throws {
        #expect(try row.decide() == row.text("expect"))
    }

    struct Row: CustomTestStringConvertible, @unchecked Sendable {
        /// Plain JSON that is never mutated, which makes `@unchecked Sendable` safe.
        private let members: [String: Any]

        init(_ members: [String: Any]) { self.members = members }

        var testDescription: String { text("id") }

        /// Whether the row needs service control policies, which Conclave does not have.
        var hasGuards: Bool { (members["guards"] as? [Any])?.isEmpty == false }

        func text(_ name: String) -> String { members[name] as? String ?? "" }

        func decide() throws -> String {
            let action = Action(text("action"))
            let caller = Self.caller(text("principal"))
            let account = members["resourceAccount"] as? String
            let isAny = members["wildcardOnly"] as? Bool == true || text("resource") == "*"
            let resource =
                isAny
                ? ResourceName.any(in: account ?? caller.account) : ResourceName(arn: text("resource"), owner: account)
            let policies = CallerPolicies(
                identity: PolicySet(try Self.policies(members["identity"], .identity)),
                permissionsBoundary: try Self.set(members["boundary"], .identity),
                session: try Self.set(members["session"], .session))
            let use: PolicyUse =
                text("action").lowercased().hasPrefix("sts:")
                ? .trust : text("resource").contains(":kms:") ? .key : .resource
            let decision = policies.decide(
                AccessRequest(caller: caller, action: action, resource: try #require(resource)),
                resourcePolicy: try Self.policies(members["resourcePolicy"], use).first, context: context(values))
            return switch decision {
            case .allowed: "Allowed"
            case .implicitlyDenied: "ImplicitlyDenied"
            case .explicitlyDenied: "ExplicitlyDenied"
            case .tooCostly: "TooCostly"
            }
        }

        private var values: [String: ContextValue] {
            (members["context"] as? [String: Any] ?? [:]).mapValues { value in
                (value as? [String]).map(ContextValue.texts) ?? .text("\(value)")
            }
        }

        private static func caller(_ text: String) -> Caller {
            if text.contains("anonymous") { return .anonymous }
            if text.hasSuffix(".amazonaws.com") { return .service(text) }
            if text.hasSuffix(":root") { return .root(of: String(text.dropLast(5).suffix(12))) }
            if text.contains(":assumed-role/") { return .roleSession(arn: text, roleID: nil) }
            guard text.contains(":federated-user/") else { return .identity(arn: text, id: nil) }
            let userARN = text.replacing(":sts:", with: ":iam:").replacing(":federated-user/", with: ":user/")
            return .federatedUser(arn: text, userARN: userARN, userID: nil)
        }

        private static func set(_ json: Any?, _ use: PolicyUse) throws -> PolicySet? {
            let policies = try policies(json, use)
            return policies.isEmpty ? nil : PolicySet(policies)
        }

        /// Parses one document or a list. They are parsed as stored documents, because other engines validate less
        /// strictly.
        private static func policies(_ json: Any?, _ use: PolicyUse) throws -> [Policy] {
            let documents = json as? [Any] ?? (json is [String: Any] ? [json as Any] : [])
            return try documents.map { document in
                try Policy(
                    stored: String(decoding: try JSONSerialization.data(withJSONObject: document), as: UTF8.self),
                    for: use)
            }
        }
    }
}
