internal import API
internal import Identities

// Credentials that AWS users can have besides access keys, and that Conclave does not support. Clients list them before
// they delete a user (iam-api.md section 2).

/// A credential type whose list is always empty.
protocol UnsupportedCredentials: SendableMetatype {
    /// The type's name in the operation's name, such as `MFADevices`.
    static var typeName: String { get }
    /// The name of the list element in the response.
    static var listName: String { get }
}

extension UnsupportedCredentials {
    static var listName: String { typeName }
}

enum NoSSHPublicKeys: UnsupportedCredentials { static let typeName = "SSHPublicKeys" }
enum NoMFADevices: UnsupportedCredentials { static let typeName = "MFADevices" }
enum NoServiceSpecificCredentials: UnsupportedCredentials { static let typeName = "ServiceSpecificCredentials" }

enum NoSigningCertificates: UnsupportedCredentials {
    static let typeName = "SigningCertificates"
    static let listName = "Certificates"
}

/// ListSSHPublicKeys, ListMFADevices, ListServiceSpecificCredentials, ListSigningCertificates: empty for every user
/// that exists.
enum ListCredentials<Credentials: UnsupportedCredentials>: IAMRead {
    static var name: String { "List\(Credentials.typeName)" }

    struct Request: UserTargetedRequest {
        let userName: String?
        let isForAllUsers: Bool

        init(reading members: inout IAMMembers) {
            userName = members.optional("UserName", IAMShapes.name)
            isForAllUsers =
                Credentials.self == NoServiceSpecificCredentials.self
                && members.optional("AllUsers", QueryBoolean()) == true
        }
    }

    struct Output: XMLOutput {
        func write(to xml: inout XMLWriter) {
            xml.list(Credentials.listName, [])
            xml.endOfPage(nil)
        }
    }

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> Output
    {
        if !request.isForAllUsers { _ = try iam.user(try call.targetUser(request.userName)) }
        return Output()
    }
}

/// ListVirtualMFADevices: always empty, and not tied to a user.
enum ListVirtualMFADevices: IAMRead {
    static let name = "ListVirtualMFADevices"

    struct Output: XMLOutput {
        func write(to xml: inout XMLWriter) {
            xml.list("VirtualMFADevices", [])
            xml.endOfPage(nil)
        }
    }

    static func targetResource(of request: PageMembers, _ call: Call) -> Resource { .wholeAccount }

    static func answer(_ request: PageMembers, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> Output
    {
        _ = try request.pageRequest()
        return Output()
    }
}

// MARK: Login profiles, which never exist because users have no passwords

enum GetLoginProfile: IAMRead {
    static let name = "GetLoginProfile"

    static func answer(_ request: OptionalUserRequest, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        throw .noLoginProfile(try iam.user(try call.targetUser(request.userName)))
    }
}

enum DeleteLoginProfile: IAMRead {
    static let name = "DeleteLoginProfile"

    static func answer(_ request: OptionalUserRequest, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> NoResult
    {
        throw .noLoginProfile(try iam.user(try call.targetUser(request.userName)))
    }
}

extension IdentityFailure {
    fileprivate static func noLoginProfile(_ user: User) -> IdentityFailure {
        IdentityFailure(.noSuchEntity, "Login Profile for User \(user.identity.name) cannot be found.")
    }
}
