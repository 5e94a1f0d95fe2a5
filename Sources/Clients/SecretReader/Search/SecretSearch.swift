internal import AWSClient
internal import CommandLine
package import HTTPClient
package import JSON

/// A search among the secrets that the caller may describe.
package struct SecretSearch: Sendable {
    /// The results of a search, sorted by name.
    package struct Results: Sendable {
        /// Entries of `SecretList`, with the same members as in ListSecrets.
        package var secrets: [JSONValue] = []
        /// Entries of SearchParameters, for a prefix that starts with `ssm:`.
        package var parameters: [JSONValue] = []
        /// Folder names, each ending in a slash.
        package var folders: [String] = []
        /// False if the search stopped at the page limit.
        package var isComplete = false
        /// Whether the caller has any grant on request.
        var canRequestAccess = false
        /// Whether the caller may read secrets in batches.
        package var canBatch = false

        package var names: [String] { secrets.compactMap { $0["Name"]?.text } }
    }

    /// A substring of the name; case-insensitive.
    package var text: String
    /// A prefix of the name; case-sensitive. With `ssm:`, the search is among parameters.
    package var prefix: String
    /// Whether to include secrets that are scheduled for deletion.
    package var includesDeleted: Bool
    /// Whether a name with a slash after ``prefix`` is reported as its folder.
    package var groupsByFolder = false
    /// Whether secrets with a value have `ValueCreatedDate`.
    package var includesValueDates = false
    /// Whether to include the secrets that the caller may read but not describe. They have only a name.
    private var includesReadable = false

    /// Returns the search of a command that reads all values of a folder.
    package static func reading(_ folder: String) -> SecretSearch {
        var search = SecretSearch(prefix: folder)
        search.includesReadable = true
        return search
    }

    package init(text: String = "", prefix: String = "", includesDeleted: Bool = false) {
        self.text = text
        self.prefix = prefix
        self.includesDeleted = includesDeleted
    }

    fileprivate func writeSearchRequest(to json: inout JSONWriter) {
        json.member("Text", text)
        json.member("Prefix", prefix)
        json.member("Folders", groupsByFolder)
        json.member("CheckBatch", true)
        if includesValueDates { json.member("ValueDates", true) }
        if includesReadable { json.member("IncludeReadable", true) }
    }

    /// Writes a ListSecrets request, whose filter matches a superset of the names with the prefix. A prefix with `!` is
    /// not sent, since the filter reads a leading `!` as negation.
    fileprivate func writeListRequest(to json: inout JSONWriter) {
        json.member("SortBy", "name")
        guard prefix.hasOnlySecretNameCharacters, !prefix.isEmpty, !prefix.contains("!") else { return }
        json.array("Filters", [prefix]) { json, prefix in
            json.object { json in
                json.member("Key", "name")
                json.array("Values", [prefix]) { $0.string($1) }
            }
        }
    }
}

extension APIClient {
    /// Calls SearchSecrets and follows its pages.
    ///
    /// - Throws: The service's refusal, with its original message.
    package func search(_ search: SecretSearch, pagesMax: Int = .max) async throws(ClientFailure)
        -> SecretSearch.Results
    {
        // Only SearchSecrets tells whether the caller can request access, so it is called for parameters too.
        var results = try await fetchPages(
            of: "SearchSecrets", "Conclave", search, pagesMax: pagesMax, search.writeSearchRequest)
        let selection = NameSelection(search.prefix)
        guard selection.isForParameters, !search.groupsByFolder else { return results }
        let byPath = SecretSearch(text: search.text, prefix: selection.parameterPath)
        let found = try await fetchPages(
            of: "SearchParameters", "Conclave", byPath, pagesMax: pagesMax, byPath.writeSearchRequest)
        (results.parameters, results.isComplete) = (found.parameters, found.isComplete)
        return results
    }

    /// Returns the secrets in a folder that a search leaves out because the caller may not describe them, as far as
    /// ListSecrets reveals them. A caller without that permission may not know of them, and gets none.
    ///
    /// - Parameter found: The names that the search has returned.
    package func undescribableSecrets(in folder: String, besides found: [String]) async throws(ClientFailure)
        -> [JSONValue]
    {
        if try await lacksPermission("secretsmanager:ListSecrets", on: "*") { return [] }
        let found = Set(found)
        do throws(ClientFailure) {
            let search = SecretSearch(prefix: folder)
            let listed = try await fetchPages(
                of: "ListSecrets", "secretsmanager", search, pagesMax: .max, search.writeListRequest)
            return listed.secrets.filter { secret in
                let name = secret["Name"]?.text ?? ""
                return name.hasPrefix(folder) && !found.contains(name)
            }
        } catch {
            guard error.code == "AccessDeniedException" else { throw error }
            return []
        }
    }

    private func fetchPages(
        of operation: String, _ service: String, _ search: SecretSearch, pagesMax: Int,
        _ writeRequest: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretSearch.Results {
        var results = SecretSearch.Results()
        var token: String?
        for _ in 0..<pagesMax {
            let page = try await call(operation, of: service) { json in
                writeRequest(&json)
                if search.includesDeleted { json.member("IncludePlannedDeletion", true) }
                json.member("NextToken", ifPresent: token)
            }.successBody()
            results.secrets += page.list("SecretList")
            results.parameters += page.list("Parameters")
            results.folders += page.list("Folders").compactMap { $0["Name"]?.text }
            results.canRequestAccess = page["CanRequestAccess"] != nil
            results.canBatch = page["CanBatch"] != nil
            token = page["NextToken"]?.text
            results.isComplete = token == nil
            if results.isComplete { break }
        }
        return results
    }
}

extension String {
    /// Whether every character is allowed in a secret's name.
    package var hasOnlySecretNameCharacters: Bool {
        allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-/_+=.@!".contains($0)) }
    }
}
