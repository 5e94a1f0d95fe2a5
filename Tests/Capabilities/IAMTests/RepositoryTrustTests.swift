import CommandLine
import Testing

@testable import IAM

struct RepositoryTrustTests {
    private func trust(
        _ repository: String = "acme/shop", on platform: RepositoryTrust.Platform = .github, branch: String? = "main",
        environment: String? = nil, id: String? = nil, issuer: String? = nil
    ) throws -> RepositoryTrust {
        try RepositoryTrust(
            platform, repository: repository, branch: branch, environment: environment, repositoryID: id,
            issuerURL: issuer)
    }

    @Test func `different jobs get different roles, which are recognized again`() throws {
        let long = String(repeating: "x", count: 200)
        let trusts = try [
            trust(), trust(on: .gitlab), trust(branch: "Main"), trust(branch: nil, environment: "main"),
            trust(issuer: "https://git.example.org:8443/_services/token"), trust("a-b/c"), trust("a/b-c", id: "7"),
            trust(branch: long + "1"), trust(branch: long + "2"), trust(branch: "\u{301}日本"), trust(branch: "a-b"),
            trust(branch: "a", environment: "b"), trust("a/b/c", on: .gitlab, branch: nil, environment: "eu: prod"),
        ]
        #expect(Set(trusts.map { $0.roleName.lowercased() }).count == trusts.count)
        for trust in trusts {
            let name = trust.roleName
            let policy = trust.policy(partition: "aws", account: "1")
            #expect(name.isVisibleASCII && name.count <= 64)
            #expect(RepositoryTrust(roleName: name, trustPolicy: policy, partition: "aws", account: "1") == trust)
            #expect(RepositoryTrust(roleName: name + "x", trustPolicy: policy, partition: "aws", account: "1") == nil)
        }
    }

    @Test func `spellings of the same jobs share a role`() throws {
        let other = try trust("Acme/Shop", id: "74", issuer: "https://Token.Actions.GitHubUserContent.com:443/")
        #expect(try other.roleName == trust().roleName)
    }

    @Test func `a stored role is still recognized`() throws {
        let policy = """
            {"Version":"2012-10-17","Statement":{"Effect":"Allow",\
            "Principal":{"Federated":"arn:aws:iam::1:oidc-provider/gitlab.com"},"Action":"sts:AssumeRoleWithWebIdentity",\
            "Condition":{"StringEqualsIgnoreCase":{"gitlab.com:project_path":["acme/shop"]},\
            "StringEquals":{"gitlab.com:aud":["conclave:1"],"gitlab.com:project_id":["74"],\
            "gitlab.com:pipeline_source":["push","web","schedule","api"],"gitlab.com:ref":["main"],\
            "gitlab.com:ref_type":["branch"]}}}}
            """
        let stored = RepositoryTrust(
            roleName: "gitlab-acme-shop-main-218fbb1e4711", trustPolicy: policy, partition: "aws", account: "1")
        #expect(try stored == trust(on: .gitlab, id: "74"))
    }

    @Test(arguments: [
        "", "*", "a?", "${aws:userid}", "$\u{301}{a}", "a\nb", "a ", "a\"", String(repeating: "1", count: 256),
    ])
    func `only exact names are accepted`(name: String) {
        #expect(throws: CommandFailure.self) { try trust("acme/\(name)") }
        #expect(throws: CommandFailure.self) { try trust(branch: name) }
        #expect(throws: CommandFailure.self) { try trust(environment: name) }
        #expect(throws: CommandFailure.self) { try trust(id: name) }
    }

    @Test(arguments: ["shop", "https://gitlab.com/acme/shop", "gitlab.com/acme/shop", "acme/shop.git"])
    func `a repository is named by its path`(name: String) {
        #expect(throws: CommandFailure.self) { try trust(name, on: .gitlab) }
    }
}
