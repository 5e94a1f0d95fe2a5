internal import CommandLine
internal import JSON

extension APIClient {
    /// Returns one message for each group of denials that differ only in their names.
    ///
    /// - Parameter width: The terminal's width; nil for a pipe.
    package func summaries(of denials: [AccessDenial], width: Int? = LineWrapping.outputWidth) async -> [String] {
        let grants = denials.contains { $0.requestCommand != nil } ? await requestableFolders() : []
        let denials = denials.map { denial in
            var denial = denial
            // A target is read before it is written, so the cluster may offer a request that allows only the read.
            let covering = grants.filter { $0.covers(denial.name ?? "") }
            if denial.isForTarget, !covering.isEmpty, !covering.contains(where: \.allowsWrite) {
                denial.requestCommand = nil
            }
            return denial
        }
        let groups = Dictionary(grouping: denials) { denial in
            var shared = denial
            shared.name = nil
            shared.requestCommand = denial.requestCommand.map { _ in "" }
            return shared
        }
        return groups.values.map { group in
            let names = Set(group.compactMap(\.name)).sorted()
            return group[0].text(names: names, commands: Self.requestCommands(for: group, grants), width: width)
        }.sorted()
    }

    /// A grant on request for all names that start with `prefix`.
    private struct RequestableFolder {
        let prefix: String
        let allowsWrite: Bool

        func covers(_ name: String) -> Bool {
            name.hasPrefix(prefix) && !name.hasPrefix("arn:") && name.hasPrefix("ssm:") == prefix.hasPrefix("ssm:")
        }
    }

    /// Returns none if the call fails, since the cluster's command for each name still works.
    private func requestableFolders() async -> [RequestableFolder] {
        let answer = try? await call("DescribeOwnAccess", of: "Conclave", isIdempotent: true) { _ in }
        return (answer?.json?.list("Grants") ?? []).compactMap { grant in
            guard grant["Approvers"] != nil, let pattern = grant["Pattern"]?.text, pattern.hasSuffix("*") else {
                return nil
            }
            return RequestableFolder(prefix: String(pattern.dropLast()), allowsWrite: grant["Right"]?.text == "write")
        }
    }

    /// Asks for the narrowest folder that holds all names of a grant, and for other names as the cluster has offered.
    private static func requestCommands(for group: [AccessDenial], _ grants: [RequestableFolder]) -> [String] {
        let needsWrite = group[0].isForTarget
        var commands: Set<String> = []
        var namesByPrefix: [String: Set<String>] = [:]
        for denial in group {
            guard let command = denial.requestCommand else { continue }
            if let name = denial.name,
                let grant = grants.first(where: { $0.covers(name) && ($0.allowsWrite || !needsWrite) })
            {
                namesByPrefix[grant.prefix, default: []].insert(name)
            } else {
                commands.insert(command)
            }
        }
        for (prefix, names) in namesByPrefix {
            guard let first = names.min(), let last = names.max() else { continue }
            let shared = zip(first, last).prefix { $0 == $1 }.map(\.0)
            let folderLength = max(shared.lastIndex(of: "/").map { $0 + 1 } ?? 0, prefix.count)
            let pattern = names.count == 1 ? first : first.prefix(folderLength) + "*"
            commands.insert(
                "conclave access request \(pattern.shellQuoted)\(needsWrite ? " --write" : "") --reason TEXT")
        }
        return commands.sorted()
    }
}
