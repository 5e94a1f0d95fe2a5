package import JSON

/// A search among the secrets that the caller may describe.
package struct SecretSearch: Sendable {
    /// What a search has found, sorted by name.
    package struct Found: Sendable {
        /// Entries of `SecretList`, with the members that ListSecrets has.
        package var secrets: [JSONValue] = []
        /// Each ends in a slash. A cluster before release 0.9 gives the secrets in them instead.
        package var folders: [String] = []
        /// False if the limit of pages has ended the search.
        package var isComplete = false

        package var names: [String] { secrets.compactMap { $0["Name"]?.text } }
    }

    /// Any part of the name, in any case.
    package var text: String
    /// The start of the name, in its exact case.
    package var prefix: String
    /// Whether secrets that are scheduled for deletion are found, too.
    package var includesDeleted: Bool
    /// Whether a name with a slash after ``prefix`` is found as its folder.
    package var foldsFolders = false

    package init(text: String = "", prefix: String = "", includesDeleted: Bool = false) {
        (self.text, self.prefix, self.includesDeleted) = (text, prefix, includesDeleted)
    }

    fileprivate func writeSearch(to json: inout JSONWriter) {
        json.member("Text", text)
        json.member("Prefix", prefix)
        json.member("Folders", foldsFolders)
    }

    /// ListSecrets' filter finds at least the names with the prefix. It would read a leading `!` as "not".
    fileprivate func writeList(to json: inout JSONWriter) {
        json.member("SortBy", "name")
        guard prefix.isMadeOfNameCharacters, !prefix.isEmpty, !prefix.contains("!") else { return }
        json.array("Filters", [prefix]) { json, prefix in
            json.object { json in
                json.member("Key", "name")
                json.array("Values", [prefix]) { $0.string($1) }
            }
        }
    }

    fileprivate func matches(_ secret: JSONValue) -> Bool {
        guard let name = secret["Name"]?.text, name.hasPrefix(prefix) else { return false }
        return text.isEmpty || name.lowercased().firstRange(of: text.lowercased()) != nil
    }
}

extension FailoverClient {
    /// Calls SearchSecrets, page after page. A node before release 0.9 is asked with ListSecrets instead, which needs the right to it.
    ///
    /// - Throws: The refusal, in the service's words.
    package mutating func search(_ search: SecretSearch, pagesMax: Int = .max) async throws(ClientFailure) -> SecretSearch.Found {
        do {
            return try await pages(of: "SearchSecrets", "Conclave", search, pagesMax: pagesMax, search.writeSearch)
        } catch {
            guard error.code == "UnknownOperationException" else { throw error }
            var found = try await pages(of: "ListSecrets", "secretsmanager", search, pagesMax: pagesMax, search.writeList)
            found.secrets.removeAll { !search.matches($0) }
            return found
        }
    }

    private mutating func pages(
        of operation: String, _ service: String, _ search: SecretSearch, pagesMax: Int, _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretSearch.Found {
        var found = SecretSearch.Found()
        var token: String?
        for _ in 0..<pagesMax {
            let page = try await page(of: operation, service) { json in
                write(&json)
                json.member("IncludePlannedDeletion", search.includesDeleted)
                json.member("NextToken", ifAny: token)
            }
            found.secrets += page.list("SecretList")
            found.folders += page.list("Folders").compactMap { $0["Name"]?.text }
            token = page["NextToken"]?.text
            found.isComplete = token == nil
            if found.isComplete { break }
        }
        return found
    }

    /// Retries for three seconds while the cluster throttles.
    mutating func page(
        of operation: String, _ service: String, _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> JSONValue {
        var answer = try await call(operation, of: service, write)
        for milliseconds in [200, 400, 800, 1_600] where answer.isThrottled {
            try? await Task.sleep(for: .milliseconds(milliseconds))
            answer = try await call(operation, of: service, write)
        }
        return try answer.accepted()
    }
}

extension String {
    /// Whether the name of a secret can have each of its characters.
    var isMadeOfNameCharacters: Bool { allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-/_+=.@!".contains($0)) } }
}
