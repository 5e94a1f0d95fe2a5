internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import JSON
internal import SecretReader

struct SecretList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the secrets that you may describe, or find some by name.",
        discussion: "Example:\n  conclave secret list stripe --tree")

    private struct Entry: Encodable {
        var name: String
        let arn: String
        let description: String?
        let lastChanged: String?
        let deleted: String?

        init(_ entry: JSONValue) {
            name = entry["Name"]?.text ?? ""
            arn = entry["ARN"]?.text ?? ""
            description = entry["Description"]?.text
            lastChanged = entry.time("LastChangedDate") ?? entry.time("LastModifiedDate")
            deleted = entry.time("DeletedDate")
        }
    }

    private struct Listing: Encodable {
        let secrets: [Entry]
        let parameters: [Entry]?
        let requestable: [String]?
    }

    @Argument(help: "Any part of a name, in any case. (default: all secrets)", completion: .secretName)
    var text: String?

    @Option(
        help: "Only names that begin with exactly this, such as prod/; ssm:/PATH for parameters. Can be repeated.",
        completion: .secretName)
    var prefix: [String] = []

    @Flag(help: "Show the names as folders.")
    var tree = false

    @Flag(help: "List the deleted secrets that can be restored, instead of the others.")
    var deleted = false

    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard !tree || options.format == .text else { throw ValidationError("give either --tree or --format json") }
        guard !deleted || !(prefix + [text ?? ""]).contains(where: { NameSelection($0).isForParameters }) else {
            throw ValidationError("--deleted lists only secrets, since a parameter is deleted at once")
        }
        guard prefix.isEmpty || !NameSelection(text ?? "").isForParameters else {
            throw ValidationError("to list parameters beside another prefix, give ssm:/PATH with --prefix too")
        }
    }

    private func makeSearches() throws -> [SecretSearch] {
        let part = NameSelection(text ?? "")
        let isPath = part.isForParameters
        return try (isPath ? [part.text] : prefix.isEmpty ? [""] : prefix).map {
            SecretSearch(
                text: isPath ? "" : part.folderText,
                prefix: try NameSelection(prefix: $0, option: isPath ? "TEXT" : "--prefix").text,
                includesDeleted: deleted)
        }
    }

    /// Sorts by name, and drops the duplicates of overlapping prefixes.
    private func entries(_ found: [JSONValue]) -> [Entry] {
        var arns: Set<String> = []
        return found.map(Entry.init).filter { ($0.deleted != nil) == deleted && arns.insert($0.arn).inserted }
            .sorted { $0.name < $1.name }
    }

    private func reportNoMatch(of search: SecretSearch, advice: String?) {
        let place = prefix.count > 1 ? " under '\(search.prefix.asOneLine)'" : ""
        FileHandles.printToStandardError(
            NameSelection(search.prefix).isForParameters
                ? "No parameter was found\(place). The list has only those that you may read or describe."
                : "No secret was found\(place). The list has only those for which you have secretsmanager:DescribeSecret."
        )
        if let advice { FileHandles.printToStandardError(advice) }
    }

    func run() async throws {
        let searches = try makeSearches()
        let client = try options.client()
        var secrets: [JSONValue] = []
        var parameters: [JSONValue] = []
        var requestable: Set<String> = []
        for search in searches {
            let results = try await client.search(search)
            let offer = deleted ? nil : await client.requestOffer(for: search, beyond: results, pagesMax: .max)
            secrets += results.secrets
            parameters += results.parameters
            requestable.formUnion(offer?.names ?? [])
            if entries(results.secrets + results.parameters).isEmpty, offer?.names.isEmpty != false {
                reportNoMatch(of: search, advice: offer?.advice)
            }
        }
        let listing = Listing(
            secrets: entries(secrets), parameters: parameters.isEmpty ? nil : entries(parameters),
            requestable: requestable.isEmpty ? nil : requestable.sorted())
        var rows = listing.secrets
        for var parameter in listing.parameters ?? [] {
            parameter.name = ValueReference.parameterPrefix + parameter.name
            rows.append(parameter)
        }
        if !rows.isEmpty || options.format == .json {
            options.printResult(listing, tree ? NameTree.text(rows.map(\.name)) : table(rows))
        }
        guard !requestable.isEmpty, options.format == .text else { return }
        // Scripts take standard output for the secrets that they can use.
        FileHandles.printToStandardError(
            "On request, with 'conclave access request NAME --reason TEXT':"
                + requestable.sorted().map { "\n  " + $0.asOneLine }.joined())
    }

    private func table(_ entries: [Entry]) -> String {
        let rows = entries.map { [$0.name, $0.deleted ?? $0.lastChanged ?? "-", $0.description ?? ""] }
        return TextTable.text(["NAME", deleted ? "DELETED" : "CHANGED", "DESCRIPTION"], rows)
    }
}
