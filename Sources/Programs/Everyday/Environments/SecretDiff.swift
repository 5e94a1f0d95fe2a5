internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Import
internal import JSON
internal import SecretReader

struct SecretDiff: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff", abstract: "Compare two folders or secrets, down to JSON members.",
        discussion: """
            A folder ends with a slash. A folder and a JSON secret are compared as two sets of variables. In \
            JSON, spacing, escapes and the order of members do not count.

            The exit status is 0 if all is equal, 1 if something is missing or different, and 2 after an error or if \
            you may not read something.

            Example:
              conclave secret diff staging/shop/ prod/shop/
            """)

    private struct Row: Encodable {
        let name: String
        let member: String?
        let result: Difference.Result
        let side: Difference.Side?
        let reason: String?
        var fromValue: String?
        var toValue: String?
    }

    @Argument(help: "A folder, a secret, or NAME#member.", completion: .secretName)
    var from: String

    @Argument(help: "What to compare it with.", completion: .secretName)
    var to: String

    @Flag(help: "Print the values that are missing or different.")
    var showValues = false

    @OptionGroup var options: TwoClusterOptions

    func run() async throws {
        try await withDiffExitStatus {
            let (from, to) = try options.locations(from: self.from, to: self.to)
            var warnings: [String] = []
            let rows =
                from.isFolder || to.isFolder
                ? try await compareFolders(from, to, warnings: &warnings) : try await compareSecrets(from, to)
            let denials = options.common.format == .text ? await denialSummaries(rows, from, to) : []
            try CommandReport(
                ["entries": rows], text: text(rows, from, to, denials: denials), warnings: options.warnings + warnings
            )
            .holdingCredential(if: showValues).print(as: options.common.format)
            return rows.contains { $0.result == .unreadable } ? 2 : rows.allSatisfy { $0.result == .equal } ? 0 : 1
        }
    }

    private func compareSecrets(_ from: SecretLocation, _ to: SecretLocation) async throws -> [Row] {
        let (fromVersion, toVersion) = (try await from.readExisting(), try await to.readExisting())
        guard let member = to.reference.member ?? from.reference.member else {
            return Difference.between(fromVersion, toVersion).map { row(toVersion.name, $0) }
        }
        let fromValue = try SecretDocument(fromVersion).value(at: from.reference.member ?? member)
        let toValue = try SecretDocument(toVersion).value(at: member)
        guard fromValue != nil || toValue != nil else {
            throw CommandFailure("neither secret has the member '\(member.asOneLine)'")
        }
        return [row(toVersion.name, Difference.ofMember(member, fromValue, toValue))]
    }

    /// One side may be a JSON secret, whose members then stand for the secrets of a folder.
    private func compareFolders(_ from: SecretLocation, _ to: SecretLocation, warnings: inout [String]) async throws
        -> [Row]
    {
        let progress = ProgressLine("Listing")
        defer { progress.end() }
        let (fromSide, toSide) = (try await DiffSide(from), try await DiffSide(to))
        let names = fromSide.names.union(toSide.names).sorted()
        guard !names.isEmpty else { throw await (from.isFolder ? from : to).emptyFolderError() }
        let folders = [(from, fromSide), (to, toSide)].filter { $0.0.isFolder }
        for (folder, side) in folders where side.names.isEmpty {
            warnings.append("\(folder.label) holds no secret that you can see.")
        }
        // A secret that is named like its folder has an empty name within it.
        let folderSecretName = folders.first { $0.1.names.contains("") }?.0.id ?? ""
        var rows: [Row] = []
        for (index, name) in names.enumerated() {
            progress.update("Comparing", done: index, of: names.count)
            // Read even a name that one listing lacks: only that tells a missing secret from a denied one.
            let differences = Self.differences(try await fromSide.read(name), try await toSide.read(name))
            rows += differences.map { row(name.isEmpty ? folderSecretName : name, $0) }
        }
        return rows
    }

    private static func differences(_ from: DiffSide.Item, _ to: DiffSide.Item) -> [Difference] {
        let denials = [(Difference.Side.from, from), (.to, to)].compactMap { side, item in
            item.denial.map { Difference(result: .unreadable, side: side, reason: $0) }
        }
        guard denials.isEmpty else { return denials }
        if let from = from.version, let to = to.version { return Difference.between(from, to) }
        guard from.value != nil || to.value != nil else {
            return from.absence == to.absence
                ? [Difference(result: .equal, reason: from.absence)]
                : [Difference(result: .different, reason: "neither side has a value")]
        }
        var difference = Difference.between(from.value, to.value)
        difference.reason = from.absence ?? to.absence ?? difference.reason
        return [difference]
    }

    private func row(_ name: String, _ difference: Difference) -> Row {
        var row = Row(
            name: name, member: difference.member, result: difference.result, side: difference.side,
            reason: difference.reason)
        guard showValues, difference.result != .equal else { return row }
        func text(_ value: FetchedSecretValue) -> String {
            value.isText ? value.bytes.unwipedString : "(binary, \(value.bytes.count) bytes)"
        }
        (row.fromValue, row.toValue) = (difference.from.map(text), difference.to.map(text))
        return row
    }

    private func denialSummaries(_ rows: [Row], _ from: SecretLocation, _ to: SecretLocation) async -> [String] {
        func denials(on side: Difference.Side) -> [AccessDenial] {
            rows.filter { $0.side == side }.compactMap { $0.reason.flatMap(AccessDenial.init) }
        }
        return await from.client.summaries(of: denials(on: .from)) + to.client.summaries(of: denials(on: .to))
    }

    private func text(_ rows: [Row], _ from: SecretLocation, _ to: SecretLocation, denials: [String]) -> String {
        var lines: [String] = []
        for row in rows {
            let place = row.side.map { (row.result == .missing ? "not in " : "in ") + ($0 == .from ? from : to).label }
            let notes = [place, row.reason.flatMap { AccessDenial($0) == nil ? $0 : nil }].compactMap { $0 }
            lines.append(
                row.result.rawValue.padded(to: 12) + row.name + (row.member.map { "#" + $0 } ?? "")
                    + (notes.isEmpty ? "" : ": " + notes.joined(separator: ": ")))
            lines += [row.fromValue.map { "  < " + $0 }, row.toValue.map { "  > " + $0 }].compactMap { $0 }
        }
        let counts = Difference.Result.allCases.compactMap { result in
            let count = rows.count { $0.result == result }
            return count == 0 ? nil : "\(count) \(result.rawValue)"
        }
        return (lines.map(\.asOneLine) + denials + [counts.joined(separator: ", ") + "."]).map { $0 + "\n" }.joined()
    }
}

/// The secrets of a folder, or the members of a JSON secret.
private struct DiffSide {
    struct Item {
        var value: FetchedSecretValue?
        /// Nil for a member.
        var version: FetchedVersion?
        /// Why a secret that exists has no value.
        var absence: String?
        var denial: String?
    }

    let names: Set<String>
    private let location: SecretLocation
    private var members: [[UInt8]: JSONValue] = [:]

    init(_ location: SecretLocation) async throws {
        self.location = location
        if location.isFolder {
            names = Set(try await location.list().keys)
            return
        }
        guard location.reference.member == nil else {
            throw CommandFailure("a member cannot be compared with a folder; name a secret in it")
        }
        let document = try SecretDocument(try await location.readExisting())
        names = Set(document.members.map(\.name))
        members = document.members.valuesByName
    }

    func read(_ name: String) async throws -> Item {
        guard location.isFolder else { return Item(value: members[Array(name.utf8)]?.asValue) }
        // A member's name may be one that no secret can have.
        guard name.hasOnlySecretNameCharacters, (location.id + name).utf8.count <= 512 else { return Item() }
        return switch try await location.read(name) {
        case .value(let version): Item(value: version.value, version: version)
        case .missing: Item(absence: names.contains(name) ? "the secret has no value" : nil)
        case .deleted: Item(absence: "the secret is scheduled for deletion")
        case .unreadable(let reason): Item(denial: reason)
        }
    }
}
