internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import JSON
internal import SecretReader

struct SecretList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the secrets that you may describe, or find some by name.",
        discussion: "Example:\n  conclave secret list stripe --tree")

    private struct Entry: Encodable {
        let name: String
        let arn: String
        let description: String?
        let lastChanged: String?
        let deleted: String?

        init(_ entry: JSONValue) {
            name = entry["Name"]?.text ?? ""
            arn = entry["ARN"]?.text ?? ""
            description = entry["Description"]?.text
            lastChanged = entry.time("LastChangedDate")
            deleted = entry.time("DeletedDate")
        }
    }

    private struct Listing: Encodable {
        let secrets: [Entry]
        let requestable: [String]?
    }

    @Argument(help: "Any part of a name, in any case. (default: all secrets)", completion: .secretName)
    var text: String?

    @Option(help: "Only names that begin with exactly this, such as prod/.", completion: .secretName)
    var prefix: String?

    @Flag(help: "Show the names as folders.")
    var tree = false

    @Flag(help: "List the deleted secrets that can be restored, instead of the others.")
    var deleted = false

    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard !tree || options.format == .text else { throw ValidationError("give either --tree or --format json") }
    }

    func run() async throws {
        let client = try options.client()
        let search = SecretSearch(text: text ?? "", prefix: prefix ?? "", includesDeleted: deleted)
        let results = try await client.search(search)
        let entries = results.secrets.map(Entry.init).filter { ($0.deleted != nil) == deleted }
        let offer = deleted ? nil : await client.requestOffer(for: search, beyond: results, pagesMax: .max)
        let requestable = offer?.names ?? []
        if !entries.isEmpty || options.format == .json {
            let listing = Listing(secrets: entries, requestable: requestable.isEmpty ? nil : requestable)
            options.printResult(listing, tree ? NameTree.text(entries.map(\.name)) : table(entries))
        } else if requestable.isEmpty {
            FileHandles.printToStandardError(
                "No secret was found. The list has only those for which you have secretsmanager:DescribeSecret.")
            if let advice = offer?.advice { FileHandles.printToStandardError(advice) }
        }
        guard !requestable.isEmpty, options.format == .text else { return }
        // Scripts take standard output for the secrets that they can use.
        FileHandles.printToStandardError(
            "On request, with 'conclave access request NAME --reason TEXT':"
                + requestable.map { "\n  " + $0.asOneLine }.joined())
    }

    private func table(_ entries: [Entry]) -> String {
        let rows = entries.map { [$0.name, $0.deleted ?? $0.lastChanged ?? "-", $0.description ?? ""] }
        return TextTable.text(["NAME", deleted ? "DELETED" : "CHANGED", "DESCRIPTION"], rows)
    }
}
