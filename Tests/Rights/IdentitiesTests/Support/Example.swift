import Synchronization

@testable import Identities

/// Example policy documents and an empty account.
enum Example {
    static let account = "123456789012"
    static let now: Int64 = 1_700_000_000

    static let allowRead =
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"secretsmanager:GetSecretValue","Resource":"*"}]}"#
    static let allowAll = #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}"#
    static let denyAll = #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}"#
    static let trustService = trust(#"{"Service":"ec2.amazonaws.com"}"#)

    static func trust(_ principal: String) -> String {
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":\#(principal),"Action":"sts:AssumeRole"}]}"#
    }

    /// Returns a document with exactly `count` characters that count toward quotas.
    static func document(ofCharacters count: Int) -> String {
        let shell = #"{"Version":"2012-10-17","Statement":[{"Sid":"","Effect":"Allow","Action":"*","Resource":"*"}]}"#
        return shell.replacing(
            #""Sid":"""#, with: #""Sid":"\#(String(repeating: "a", count: count - shell.utf8.count))""#)
    }

    static func arn(_ rest: String) -> String { "arn:aws:iam::\(account):\(rest)" }

    static var empty: AccountIdentities { AccountIdentities(account: account, partition: "aws") }
}

/// Generates unique IDs that are the same in every run.
struct IDSource {
    private var count: UInt64 = 0

    mutating func next(_ prefix: UniqueID.Prefix) -> String {
        UniqueID.make(prefix, random: bytes(UniqueID.randomByteCount))
    }

    mutating func nextAccessKey() -> String {
        AccessKeyID.make(prefix: .longTerm, account: Example.account, random: bytes(AccessKeyID.randomByteCount))
    }

    private mutating func bytes(_ length: Int) -> [UInt8] {
        count += 1
        // The counter skips the first and last byte, because only some of their bits end up in the ID.
        return (0..<length).map { 1...4 ~= $0 ? UInt8(truncatingIfNeeded: count >> (8 * UInt64($0 - 1))) : 0 }
    }
}

/// An account with shorthand for creating entities, for tests that do not care about IDs and times.
struct AccountFixture {
    var iam: AccountIdentities
    private var ids = IDSource()

    init(in account: String = Example.account, others: (any OtherAccounts)? = nil) {
        iam = AccountIdentities(account: account, partition: "aws", otherAccounts: others)
    }

    @discardableResult
    mutating func user(_ name: String, path: String = "/", boundary: String? = nil, tags: [IAMTag] = []) throws -> User
    {
        try iam.createUser(name, path: path, boundary: boundary, tags: tags, id: ids.next(.user), at: Example.now)
    }

    @discardableResult
    mutating func group(_ name: String, path: String = "/") throws -> Identity {
        try iam.createGroup(name, path: path, id: ids.next(.group), at: Example.now)
    }

    @discardableResult
    mutating func role(
        _ name: String, path: String = "/", trust: String = Example.trustService, description: String? = nil,
        boundary: String? = nil,
        tags: [IAMTag] = []
    ) throws -> Role {
        try iam.createRole(
            name, path: path, trustPolicy: trust, description: description, boundary: boundary, tags: tags,
            id: ids.next(.role), at: Example.now)
    }

    /// - Returns: The ARN.
    @discardableResult
    mutating func policy(
        _ name: String, path: String = "/", _ document: String = Example.allowRead, tags: [IAMTag] = []
    ) throws -> String {
        try iam.createPolicy(name, path: path, document: document, tags: tags, id: ids.next(.policy), at: Example.now)
            .identity.arn
    }

    @discardableResult
    mutating func key(of user: String) throws -> String {
        try iam.createAccessKey(of: .name(user), id: ids.nextAccessKey(), wrappedSecret: [1, 2, 3], at: Example.now).id
    }

    @discardableResult
    mutating func profile(_ name: String, path: String = "/") throws -> InstanceProfile {
        try iam.createInstanceProfile(name, path: path, id: ids.next(.instanceProfile), at: Example.now)
    }
}

extension IdentityFailure {
    static func noSuch(_ message: String) -> Self { IdentityFailure(.noSuchEntity, message) }
    static func exists(_ message: String) -> Self { IdentityFailure(.entityAlreadyExists, message) }
    static func conflict(_ message: String) -> Self { IdentityFailure(.deleteConflict, message) }
    static func limit(_ message: String) -> Self { IdentityFailure(.limitExceeded, message) }
    static func malformed(_ message: String) -> Self { IdentityFailure(.malformedPolicyDocument, message) }
    static func invalid(_ message: String?) -> Self { IdentityFailure(.invalidInput, message) }
    static func validation(_ message: String) -> Self { IdentityFailure(.validationError, message) }
}

extension PageRequest {
    /// A page large enough for any list in these tests.
    static var whole: PageRequest { page(of: 1_000) }

    static func page(of count: Int, after marker: String? = nil) -> PageRequest {
        do { return try PageRequest(marker: marker, count: count) } catch { preconditionFailure("\(error)") }
    }
}

/// Fetches all pages of a list. Returns the elements and the size of each page.
func paginate<Element>(by count: Int, _ list: (PageRequest) throws -> Page<Element>) throws -> (
    all: [Element], counts: [Int]
) {
    var all: [Element] = []
    var counts: [Int] = []
    var marker: String?
    repeat {
        let page = try list(.page(of: count, after: marker))
        all += page.elements
        counts.append(page.elements.count)
        marker = page.nextMarker
    } while marker != nil
    return (all, counts)
}

/// A fixed set of other accounts.
final class FixedOtherAccounts: OtherAccounts {
    let accounts: [AccountIdentities]
    private let scans = Atomic(0)

    /// The number of calls to `all()`.
    var scanCount: Int { scans.load(ordering: .relaxed) }

    init(accounts: [AccountIdentities]) { self.accounts = accounts }

    func identities(of account: String) -> AccountIdentities? { accounts.first { $0.account == account } }

    func all() -> [AccountIdentities] {
        scans.add(1, ordering: .relaxed)
        return accounts
    }
}
