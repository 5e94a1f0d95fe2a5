internal import ArgumentParser
internal import IAM

/// The options that make a repository's jobs the grantee. They are arrays so that a repeated one can be rejected.
struct RepositoryOptions: ParsableArguments {
    @Option(help: ArgumentHelp("A repository at GitHub, like acme/shop.", valueName: "repository"))
    var github: [String] = []

    @Option(help: ArgumentHelp("A project at GitLab, like acme/web/shop.", valueName: "project"))
    var gitlab: [String] = []

    @Option(help: "Only jobs on this branch.")
    var branch: [String] = []

    @Option(help: "Only jobs in this environment of GitHub or GitLab.")
    var environment: [String] = []

    @Option(help: ArgumentHelp("The repository's number, which a later owner of its name cannot get.", valueName: "id"))
    var repositoryId: [String] = []

    @Option(help: ArgumentHelp("The token issuer of a self-hosted GitHub or GitLab.", valueName: "url"))
    var issuer: [String] = []

    var names: [String] { github + gitlab }

    func validate() throws {
        guard [branch, environment, repositoryId, issuer].allSatisfy({ $0.count <= min(names.count, 1) }) else {
            throw ValidationError(
                "Give --branch, --environment, --repository-id and --issuer at most once, with --github or --gitlab.")
        }
        guard names.isEmpty || !(branch + environment).isEmpty else {
            throw ValidationError("Give --branch, --environment, or both.")
        }
    }

    /// Nil for another kind of grantee.
    func trust() throws -> RepositoryTrust? {
        try names.first.map {
            try RepositoryTrust(
                github.isEmpty ? .gitlab : .github, repository: $0, branch: branch.first,
                environment: environment.first,
                repositoryID: repositoryId.first, issuerURL: issuer.first)
        }
    }
}
