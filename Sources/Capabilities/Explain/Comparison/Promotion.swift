/// A copy from the folder of an earlier environment to that of production, such as from `shop/staging/` to `shop/prod/`.
struct Promotion {
    /// The console's `stages.js` knows the same names.
    private static let productionNames: Set = ["prd", "prod", "production", "live"]
    private static let earlierNames: Set = [
        "local", "dev", "develop", "development", "sandbox", "preview", "ci", "test", "testing", "int", "integration",
        "qa", "uat", "stg", "stage", "staging", "preprod", "preproduction", "nonprod", "nonproduction",
    ]

    /// The source's name up to and including the folder of its environment.
    let sourceEnvironment: String

    /// Fails unless the first folders in which the names differ do so in one word, which names the environment.
    init?(from source: String, to target: String) {
        let folders = [source, target].map { $0.split(separator: "/", omittingEmptySubsequences: false).dropLast() }
        let shared = zip(folders[0], folders[1]).prefix { $0 == $1 }.map(\.0)
        guard folders.allSatisfy({ $0.count > shared.count }),
            !shared.contains(where: { Self.productionNames.contains(Self.environmentName($0)) })
        else { return nil }
        let words = folders.map { $0[shared.count].split { "-_.".contains($0) } }
        let changes = zip(words[0], words[1]).filter { $0 != $1 }
        guard words[0].count == words[1].count, changes.count == 1,
            Self.earlierNames.contains(Self.environmentName(changes[0].0)),
            Self.productionNames.contains(Self.environmentName(changes[0].1))
        else { return nil }
        sourceEnvironment = folders[0].prefix(shared.count + 1).map { $0 + "/" }.joined()
    }

    /// Ignores case, and a number as in `staging2`.
    private static func environmentName(_ word: Substring) -> String {
        var name = word.lowercased()
        while name.last?.isNumber == true { name.removeLast() }
        return name
    }
}
