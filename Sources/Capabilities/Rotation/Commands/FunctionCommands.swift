internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import JSON
internal import NIOHTTP1
internal import RotationClient

/// `conclave function`: a shortcut for the equivalent calls of Lambda and IAM.
///
/// The executable adds `conclave function runner` to these subcommands, because the runner is a separate program.
package enum FunctionCommands {
    package static var subcommands: [any ParsableCommand.Type] { [FunctionCreate.self, List.self, Delete.self] }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the functions of the account.",
            discussion: "Example:\n  conclave function list")
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client()
            var views: [FunctionView] = []
            var marker: String?
            repeat {
                let page = try await client.lambda(.GET, query: marker.map { "Marker=" + $0.percentEncoded } ?? "")
                    .successBody()
                views += page.list("Functions").map(FunctionView.init)
                marker = page["NextMarker"]?.text
            } while marker != nil
            let hasNotes = views.contains { $0.note != nil }
            let table = TextTable.text(
                ["NAME", "KIND", "ARN"] + (hasNotes ? ["NOTE"] : []),
                views.map { [$0.name, $0.kind, $0.arn] + (hasNotes ? [$0.note ?? ""] : []) })
            try CommandReport(
                ["functions": views],
                text: views.isEmpty ? "There is no function. 'conclave function create' makes one.\n" : table
            ).print(as: options.format)
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "Delete a function, and the role that 'create' made for it.",
            discussion: "Example:\n  conclave function delete shop-db")
        @Argument(help: "Name or ARN of the function.")
        var name: String
        @Flag(help: "Delete the function even if it rotates secrets. Their rotations then fail.")
        var force = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client()
            let path = "/" + name.percentEncoded
            let view = FunctionView(try await client.lambda(.GET, path + "/configuration").successBody())
            let rotations =
                force
                ? [] : try await client.rotations().filter { [view.arn, view.arn + ":$LATEST"].contains($0.function) }
            if let rotation = rotations.first(where: { $0.state != .off && $0.state != .paused }) {
                throw ClientFailure(
                    "'\(view.name)' rotates '\(rotation.name)': give that secret another function first, or say --force"
                )
            }
            try await client.lambda(.DELETE, path).successBody()
            let role = RotationRole(function: view.name, client: client)
            if role.matches(arn: view.role) { try await role.remove() }
            for rotation in rotations where rotation.state == .paused {
                FileHandles.printToStandardError(
                    "The paused rotation of '\(rotation.name)' needs this function: create it again to resume, or abandon that rotation."
                )
            }
            try CommandReport(view, text: "Deleted \(view.arn).\n").print(as: options.format)
        }
    }
}
