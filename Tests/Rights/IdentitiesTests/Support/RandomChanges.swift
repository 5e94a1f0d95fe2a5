import SeededRandom

@testable import Identities

/// Makes random changes to an account. It uses few names, so that changes often hit the same entities.
struct RandomChanges {
    var fixture = AccountFixture()
    private(set) var successCount = 0
    private var generator: Generator

    /// SplitMix64.
    private struct Generator: RandomNumberGenerator {
        var state: UInt64

        mutating func next() -> UInt64 {
            state &+= 0x9E37_79B9_7F4A_7C15
            var z = state
            z = (z ^ z >> 30) &* 0xBF58_476D_1CE4_E5B9
            z = (z ^ z >> 27) &* 0x94D0_49BB_1331_11EB
            return z ^ z >> 31
        }
    }

    init(seed: UInt64) { generator = Generator(state: seed) }

    private mutating func randomIndex(_ count: Int) -> Int { Int.random(in: 0..<count, using: &generator) }

    private mutating func name() -> String { ["a", "B", "c", "D", "e"][randomIndex(5)] }

    private mutating func holder() -> PolicyHolder { [.user(name()), .group(name()), .role(name())][randomIndex(3)] }

    private mutating func policy() -> String {
        randomIndex(6) == 0 ? "arn:aws:iam::aws:policy/AdministratorAccess" : Example.arn("policy/\(name())")
    }

    private mutating func tags() -> [IAMTag] { (0..<randomIndex(3)).map { IAMTag(key: "k\($0)", value: name()) } }

    /// Attempts one change. A change that IAM refuses is ignored and not counted.
    mutating func applyOne() {
        do {
            try attempt()
            successCount += 1
        } catch {}
    }

    private mutating func attempt() throws {
        switch randomIndex(29) {
        case 0: try fixture.user(name(), path: "/\(name())/", tags: tags())
        case 1: try fixture.group(name())
        case 2: try fixture.role(name(), trust: Example.trust(#"{"AWS":["\#(Example.arn("role/\(name())"))","*"]}"#))
        case 3: try fixture.role(name(), tags: tags())
        case 4: try fixture.policy(name(), tags: tags())
        case 5: try fixture.profile(name())
        case 6: try fixture.key(of: name())
        case 7: _ = try fixture.iam.createOpenIDProvider("https://\(name()).example.com", clientIDs: [name()], at: 0)
        case 8: try fixture.iam.updateUser(name(), newName: name(), newPath: "/\(name())/")
        case 9: try fixture.iam.updateGroup(name(), newName: name())
        case 10: try fixture.iam.addUser(name(), toGroup: name())
        case 11: try fixture.iam.removeUser(name(), fromGroup: name())
        case 12: try fixture.iam.putInlinePolicy(name(), Example.allowRead, on: holder())
        case 13: try fixture.iam.deleteInlinePolicy(name(), on: holder())
        case 14, 15: try fixture.iam.attachPolicy(policy(), to: holder())
        case 16, 17: try fixture.iam.detachPolicy(policy(), from: holder())
        case 18: try fixture.iam.setBoundary(randomIndex(2) == 0 ? nil : policy(), ofUser: name())
        case 19: try fixture.iam.setBoundary(randomIndex(2) == 0 ? nil : policy(), ofRole: name())
        case 20: try fixture.iam.addRole(name(), toInstanceProfile: name())
        case 21: try fixture.iam.removeRole(name(), fromInstanceProfile: name())
        case 22:
            _ = try fixture.iam.createPolicyVersion(
                policy(), document: Example.allowAll, asDefault: randomIndex(2) == 0, at: 0)
        case 23: try fixture.iam.deletePolicyVersion("v\(randomIndex(5))", of: policy())
        case 24: try fixture.iam.tag([.user(name()), .role(name()), .policy(arn: policy())][randomIndex(3)], tags())
        case 25: try randomIndex(2) == 0 ? fixture.iam.createAlias(name()) : fixture.iam.deleteAlias(name())
        case 26: try useOrDropKey()
        default: try delete()
        }
    }

    private mutating func useOrDropKey() throws {
        let user = name()
        guard let key = try fixture.iam.accessKeys(of: .name(user), .whole).elements.first else { return }
        if randomIndex(2) == 0 {
            _ = fixture.iam.recordUse(of: key.id, LastUse(at: 0, region: "r", service: "s"))
        } else {
            try fixture.iam.deleteAccessKey(key.id, of: .name(user))
        }
    }

    private mutating func delete() throws {
        switch randomIndex(6) {
        case 0: try fixture.iam.deleteUser(name())
        case 1: try fixture.iam.deleteGroup(name())
        case 2: try fixture.iam.deleteRole(name())
        case 3: try fixture.iam.deletePolicy(policy())
        case 4: try fixture.iam.deleteInstanceProfile(name())
        default:
            try fixture.iam.deleteOpenIDProvider(Example.arn("oidc-provider/\(name().asciiLowercased).example.com"))
        }
    }
}
