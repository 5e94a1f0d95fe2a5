internal import AWSClient
package import AgentConfig
package import Crypto
internal import RotationClient

/// A version of a secret or parameter whose database login a program has.
package struct HeldVersion: Hashable, Sendable, Codable {
    let arn: String
    let versionID: String
    /// Whether the reference names a version or a label, so that a rotation's new value does not replace it.
    let isPinned: Bool

    package init(_ version: FetchedVersion, from reference: ValueReference) {
        (arn, versionID) = (version.arn, version.versionID)
        isPinned =
            reference.source.versionID != nil || ![nil, VersionPlan.currentLabel].contains(reference.source.stage)
    }
}

extension FetchedVersion {
    /// Whether the value, or that of one member, may have a database's password.
    package func hasLogin(_ part: SecretBytes, in member: String?) -> Bool {
        if let names = rotatingValue?.shape.writtenSources.changedNames(includingUser: false),
            member.map(names.contains) ?? true
        {
            return true
        }
        if LoginDetection.mayBeLogin(part, named: name + (member.map { "/" + $0 } ?? "")) { return true }
        guard let member, LoginSources.isNamedLikePassword(member), let members = NamedValues(membersOf: value.bytes)
        else { return false }
        return LoginDetection.passwordsBesideEngine(among: members).contains(member)
    }
}

extension FetchedVersions {
    /// Returns the versions that give a variable or a file a database's password.
    ///
    /// - Parameter references: What `content` was made from.
    package func logins(in content: SecretBytes, named name: String, from references: [ValueReference]) -> Set<
        HeldVersion
    > {
        var logins: Set<HeldVersion> = []
        for reference in Set(references) {
            guard let version = try? version(of: reference), let part = try? value(of: reference),
                version.hasLogin(part, in: reference.member)
                    || references.count == 1 && LoginDetection.mayBeLogin(content, named: name)
                    || part.count != content.count && LoginDetection.mayBeLogin(part, within: content)
            else { continue }
            logins.insert(HeldVersion(version, from: reference))
        }
        return logins
    }
}
