internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import JSON
internal import SecretReader
internal import Telemetry

struct SecretList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the secrets that you may describe, or find some by name.",
        discussion: "Example:\n  conclave secret list stripe --tree\n"
            + "  conclave secret list --prefix prod/ --prefix ssm:/prod/ --older-than 90d")

    private struct Entry: Encodable {
        var name: String
        let arn: String
        let description: String?
        let lastChanged: String?
        /// When the current version was stored. Nil for a secret without a value.
        let valueCreated: String?
        let deleted: String?

        init(_ entry: JSONValue) {
            name = entry["Name"]?.text ?? ""
            arn = entry["ARN"]?.text ?? ""
            description = entry["Description"]?.text
            lastChanged = entry.time("LastChangedDate") ?? entry.time("LastModifiedDate")
            valueCreated = entry.time("ValueCreatedDate") ?? entry.time("LastModifiedDate")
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

    @Option(
        help: ArgumentHelp(
            "Only values that were stored longer ago than this: 90d. Tags and descriptions do not count.",
            valueName: "duration"))
    var olderThan: String?

    @Option(help: "Output: text, json or csv.")
    var format = ReportFormat.text

    @OptionGroup(title: ClientOptions.identityTitle) var identity: IdentityOptions

    func validate() throws {
        guard !tree || format == .text else { throw ValidationError("give either --tree or --format \(format)") }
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
            var search = SecretSearch(
                text: isPath ? "" : part.folderText,
                prefix: try NameSelection(prefix: $0, option: isPath ? "TEXT" : "--prefix").text,
                includesDeleted: deleted)
            search.includesValueDates = true
            return search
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
        let cutoff = try olderThan.map(Self.cutoffTime)
        let client = try APIClient(try identity.settingsSource(), retryPolicy: .interactive)
        var incompleteReasons: [String] = []
        var secrets: [JSONValue] = []
        var parameters: [JSONValue] = []
        var requestable: Set<String> = []
        for search in searches {
            let results = try await client.search(search)
            let offer =
                deleted || cutoff != nil
                ? nil : await client.requestOffer(for: search, beyond: results, pagesMax: .max)
            if cutoff != nil, let gap = try await unknownAges(in: results, of: search, client) {
                FileHandles.printToStandardError(gap)
                incompleteReasons.append(gap)
            }
            secrets += results.secrets
            parameters += results.parameters
            requestable.formUnion(offer?.names ?? [])
            if entries(results.secrets + results.parameters).isEmpty, offer?.names.isEmpty != false {
                reportNoMatch(of: search, advice: offer?.advice)
            }
        }
        func isListed(_ entry: Entry) -> Bool {
            guard let cutoff else { return true }
            return entry.valueCreated.map { $0 < cutoff } ?? false
        }
        let listing = Listing(
            secrets: entries(secrets).filter(isListed),
            parameters: parameters.isEmpty ? nil : entries(parameters).filter(isListed),
            requestable: requestable.isEmpty ? nil : requestable.sorted())
        var rows = listing.secrets
        for var parameter in listing.parameters ?? [] {
            parameter.name = ValueReference.parameterPrefix + parameter.name
            rows.append(parameter)
        }
        show(listing, rows, incompleteReasons: incompleteReasons)
        guard incompleteReasons.isEmpty else { throw ExitCode(2) }
        if let cutoff, rows.isEmpty, case let count = entries(secrets + parameters).count, count > 0 {
            FileHandles.printToStandardError(
                "No value that you may describe is from before \(cutoff). Names checked: \(count).")
        }
        guard !requestable.isEmpty, format == .text else { return }
        // Scripts take standard output for the secrets that they can use.
        FileHandles.printToStandardError(
            "On request, with 'conclave access request NAME --reason TEXT':"
                + requestable.sorted().map { "\n  " + $0.asOneLine }.joined())
    }

    /// Returns the time in the format of ``Entry/valueCreated``, so that the two compare as strings.
    private static func cutoffTime(forAge text: String) throws -> String {
        let age = try DurationText.seconds(text, option: "--older-than") * 1_000
        return UTCTime(millisecondsSince1970: max(0, WallClock.milliseconds - age)).text.prefix(19) + "Z"
    }

    /// Returns a sentence about the secrets whose values may be old without being listed; nil if there are none.
    private func unknownAges(in results: SecretSearch.Results, of search: SecretSearch, _ client: APIClient)
        async throws -> String?
    {
        guard !NameSelection(search.prefix).isForParameters else { return nil }
        let hiddenCount = try await client.undescribableSecrets(in: search.prefix, besides: results.names).count {
            search.text.isEmpty || $0["Name"]?.text?.lowercased().firstRange(of: search.text.lowercased()) != nil
        }
        return hiddenCount == 0
            ? nil : "Secrets may be missing: you lack secretsmanager:DescribeSecret on \(hiddenCount) of them."
    }

    private func show(_ listing: Listing, _ entries: [Entry], incompleteReasons: [String]) {
        switch format {
        case .json: FileHandles.print(JSONText.line(listing))
        case .csv:
            let rows = entries.map {
                [$0.name, $0.arn, $0.valueCreated ?? "", $0.lastChanged ?? "", $0.deleted ?? "", $0.description ?? ""]
            }
            let headers = ["name", "arn", "value_created", "last_changed", "deleted", "description"]
            FileHandles.print(CSVTable.report(headers, rows, incompleteReasons: incompleteReasons))
        case .text:
            guard !entries.isEmpty else { return }
            FileHandles.print(LineWrapping.wrap(tree ? NameTree.text(entries.map(\.name)) : table(entries)))
        }
    }

    private func table(_ entries: [Entry]) -> String {
        let rows = entries.map {
            [$0.name, (olderThan == nil ? $0.deleted ?? $0.lastChanged : $0.valueCreated) ?? "-", $0.description ?? ""]
        }
        let timeHeader = olderThan != nil ? "VALUE CREATED" : deleted ? "DELETED" : "CHANGED"
        return TextTable.text(["NAME", timeHeader, "DESCRIPTION"], rows)
    }
}
