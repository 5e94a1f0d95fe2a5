internal import AWSClient
internal import CommandLine

/// Which secrets and parameters a program gets.
struct Selection: Sendable {
    /// Sorted by variable.
    private(set) var named: [Assignment] = []
    /// Each member of these is a variable.
    private(set) var objects: [Reference] = []
    /// Each secret below these is a variable.
    private(set) var folders: [String] = []
    /// Each parameter below these is a variable.
    private(set) var paths: [String] = []

    /// A later file overrides an earlier one, and `env` overrides the files.
    init(env: [String] = [], files: [(path: String, text: String)] = [], secrets: [String] = [], prefixes: [String] = []) throws(CommandFailure) {
        for (path, text) in files { try add(try Assignment.read(file: text, path: path), origin: "'\(path)'") }
        try add(try env.map { text throws(CommandFailure) in try Assignment.read(text, origin: "--env") }, origin: "--env")
        for text in secrets {
            let reference = try Given(text: text, origin: "--secret").read(Self.object)
            if !objects.contains(reference) { objects.append(reference) }
        }
        for text in prefixes {
            let given = Given(text: text, origin: "--prefix")
            if let part = Reference.parameterPart(of: text) {
                let path = try given.read { _ throws(Objection) in try Reference.readParameterPath(part) }
                if !paths.contains(path) { paths.append(path) }
            } else if !folders.contains(text) {
                folders.append(try given.read(Self.folder))
            }
        }
        guard !references.isEmpty || !prefixes.isEmpty else {
            throw CommandFailure(description: "no secret is named; give --env, --secret, --prefix, or an --env-file with a reference in it")
        }
    }

    var references: [Reference] { named.map(\.reference) + objects }

    private mutating func add(_ assignments: [Assignment], origin: String) throws(CommandFailure) {
        var seen: Set<String> = []
        if let second = assignments.first(where: { !seen.insert($0.variable).inserted }) {
            throw CommandFailure(description: "\(origin) sets \(second.variable) twice; remove one")
        }
        named = (named.filter { !seen.contains($0.variable) } + assignments).sorted { $0.variable < $1.variable }
    }

    private static func object(_ text: String) throws(Objection) -> Reference {
        let reference = try Reference.read(text)
        guard reference.member == nil else { throw Objection("names one member; give that to --env, as VAR=NAME#member") }
        return reference
    }

    private static func folder(_ text: String) throws(Objection) -> String {
        // Without the slash, prod would also take the secrets of production/.
        guard text.isVisibleASCII, text.hasSuffix("/") else { throw Objection("is not a folder; end it with '/', like prod/app/") }
        return text
    }
}
