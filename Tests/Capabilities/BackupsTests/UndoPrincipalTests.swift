import Operator
import Testing

@testable import Backups

@Suite struct UndoPrincipalTests {
    private static let root = "arn:aws:iam::111122223333:root"
    private static let user = "arn:aws:iam::111122223333:user/team/ann"
    private static let role = "arn:aws:iam::111122223333:role/deploy"
    private static let roleWithPath = "arn:aws:iam::111122223333:role/ci/deploy"
    private static let session = "arn:aws:sts::111122223333:assumed-role/deploy/ann"

    private static let cases: [(String, [String])] = [
        ("root", [root]), ("user/ANN", [user]), ("ann", [user, session]), ("deploy", [role]), ("role/deploy", [role]),
        ("deploy/ann", [session]), (user, [user]), (role, [role]), (roleWithPath, [roleWithPath]),
        ("an", []), ("team", []), ("role/ann", []), ("user/deploy", []), ("arn:aws:iam::444455556666:role/deploy", []),
    ]

    @Test(arguments: cases)
    func `a name stands for each identity that has it`(name: String, expected: [String]) {
        #expect([Self.root, Self.user, Self.session].flatMap(PrincipalName(name).identities) == expected)
    }
}
