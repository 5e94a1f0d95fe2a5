internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import JSON
internal import SecretReader

struct SecretHistory: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history", abstract: "List the versions of a secret, and who made each.",
        discussion: "Example:\n  conclave secret history prod/shop/db")

    private struct Version: Encodable {
        let versionId: String
        let created: String?
        let createdBy: String?
        let labels: [String]

        init(_ entry: JSONValue) {
            versionId = entry["VersionId"]?.text ?? ""
            created = entry.time("CreatedDate")
            createdBy = entry["ConclaveCreatedBy"]?.text
            labels = entry.list("VersionStages").compactMap(\.text)
        }

        var cells: [String] {
            [versionId, created ?? "-", labels.isEmpty ? "-" : labels.joined(separator: ","), createdBy ?? "-"]
        }
    }

    @Argument(help: "Name or ARN of the secret.", completion: .secretNameWithDeleted)
    var secret: String

    @OptionGroup var options: ClientOptions

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
        var versions = [Version]()
        var seenVersionIDs = Set<String>()
        var token = String?.none
        repeat {
            let page = try await secret.call("ListSecretVersionIds") { json in
                json.member("IncludeDeprecated", true)
                json.member("NextToken", ifPresent: token)
            }
            // Skip duplicates: the listing restarts if the last version of a page has been removed in the meantime.
            versions += page.list("Versions").map(Version.init).filter { seenVersionIDs.insert($0.versionId).inserted }
            token = page["NextToken"]?.text
        } while token != nil
        // The cluster lists versions oldest first.
        versions.reverse()
        try CommandReport(
            ["versions": versions], text: TextTable.text(["VERSION", "CREATED", "LABELS", "BY"], versions.map(\.cells))
        ).print(as: options.format)
    }
}
