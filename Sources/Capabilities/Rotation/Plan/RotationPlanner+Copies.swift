internal import Crypto
internal import RotationClient
internal import ValueScanning

extension RotationPlanner {
    /// Compares the secret's other members, its folder, and its namesakes on the same server.
    mutating func findCopies(of login: DatabaseLogin, _ shape: inout LoginShape) async throws {
        let members = try shape.staleMembers(of: value)
        // A plain JSON login keeps a function without variables.
        if !shape.variables.isEmpty {
            shape.sources.ignored += members.map { String($0.prefix { $0 != "#" }) }.filter { !$0.contains(",") }
        }
        let folder = try await secrets.values(of: try await secrets.namesInFolder(of: name))
        var copies = PasswordCopies(of: login).names(in: folder).filter { $0 != name && !$0.hasPrefix(name + "#") }
        let servers = [login.server, shape.writtenServer.flatMap(LoginServer.init)].compactMap { $0 }
        for namesake in try await secrets.namesakes(of: name) {
            var values = try await secrets.values(of: [namesake])
            if shape.form == .password, values[namesake]?.trimmed.hasSameBytes(as: value.trimmed) == true {
                let names = try await secrets.namesInFolder(of: namesake).filter {
                    LoginSources.mayBeSibling($0, ofPassword: namesake)
                }
                values = try await secrets.values(of: [namesake] + names)
            }
            copies += PasswordCopies(of: login, onlyAt: servers).names(in: values).filter {
                $0 == namesake || $0.hasPrefix(namesake + "#")
            }
        }
        result.copies = members.map { "\(name)#\($0)" } + copies
    }
}
