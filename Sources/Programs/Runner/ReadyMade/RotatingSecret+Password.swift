internal import AWSClient
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import ValueScanning

extension RotatingSecret {
    /// Maps the environment variables of AWS's rotation templates to GetRandomPassword parameters.
    private static let passwordFlags: [(variable: String, member: StaticString)] = [
        ("EXCLUDE_NUMBERS", "ExcludeNumbers"), ("EXCLUDE_PUNCTUATION", "ExcludePunctuation"),
        ("EXCLUDE_UPPERCASE", "ExcludeUppercase"),
        ("EXCLUDE_LOWERCASE", "ExcludeLowercase"), ("REQUIRE_EACH_INCLUDED_TYPE", "RequireEachIncludedType"),
    ]
    /// Characters that would terminate a password inside a URL or a quoted string.
    private static let defaultExcludedCharacters = #":/@"'\"#
    /// All punctuation but `-_.`, which no URL, connection string, shell or template needs to escape.
    private static let charactersNeedingEscapes = ##"!"#$%&'()*+,/:;<=>?@[\]^`{|}~"##

    /// Generates a database password that needs no escaping, unless the function names the characters to exclude. It
    /// begins with a letter, so that it is neither an option nor YAML's syntax.
    func newDatabasePassword(without excludedCharacters: String = "") async throws -> SecretBytes {
        guard invocation.environmentVariables["EXCLUDE_CHARACTERS"] == nil else {
            return try await newPassword(without: excludedCharacters)
        }
        return try await newPassword(without: Self.charactersNeedingEscapes).rewritten { input, output in
            let start = input.firstIndex { $0.isLowercase || $0.isUppercase } ?? 0
            output.append(input.part(start..<input.count))
            output.append(input.part(0..<start))
        }
    }

    /// Generates a password according to the function's environment variables.
    ///
    /// - Parameter excludedCharacters: Characters to exclude regardless of those variables.
    func newPassword(without excludedCharacters: String = "") async throws -> SecretBytes {
        let length = try invocation.intVariable("PASSWORD_LENGTH", in: 1...4_096)
        let flags = try Self.passwordFlags.map { ($0.member, try invocation.boolVariable($0.variable)) }
        let answer = try await secrets.call("GetRandomPassword") { json in
            json.member(
                "ExcludeCharacters",
                (invocation.environmentVariables["EXCLUDE_CHARACTERS"] ?? Self.defaultExcludedCharacters)
                    + excludedCharacters)
            if let length { json.member("PasswordLength", Int64(length)) }
            for case (let member, let flag?) in flags { json.member(member, flag) }
        }
        guard case .secret(let password)? = answer.json?["RandomPassword"] else {
            throw ClientFailure("the cluster's answer holds no password")
        }
        return password
    }
}
