package import CommandLine
package import Crypto
internal import Glibc

extension AppToken {
    /// The token in `CONCLAVE_APP_TOKEN` or in the file of `CONCLAVE_APP_TOKEN_FILE`; nil if neither is set.
    ///
    /// An empty variable is an error unless the other one supplies the token: an application whose token was not
    /// filled in must not run with another identity.
    package static func fromEnvironment() -> Result<AppToken, CommandFailure>? {
        guard let variable = EnvironmentVariables.appTokenVariable else { return nil }
        let text = EnvironmentVariables.secret(EnvironmentVariables.appToken)
        guard let path = EnvironmentVariables.text(EnvironmentVariables.appTokenFile) else {
            return parse(text ?? SecretBytes(utf8: ""), origin: variable)
        }
        guard text != nil else { return read(path) }
        return .failure(CommandFailure("\(EnvironmentVariables.appToken) and \(variable) are both set; unset one"))
    }

    package static func parse(_ text: SecretBytes, origin: String) -> Result<AppToken, CommandFailure> {
        Result { () throws(InvalidValue) in try AppToken(parsing: text) }.mapError {
            CommandFailure("\(origin) \($0.reason)")
        }
    }

    /// Accepts any owner and mode, since Compose and Kubernetes mount secrets for every user of the container.
    static func read(_ path: String) -> Result<AppToken, CommandFailure> {
        let variable = EnvironmentVariables.appTokenFile
        return Result { () throws(CommandFailure) in
            guard !path.contains(marker) || access(path, F_OK) == 0 else {
                throw CommandFailure("\(variable) holds a token, not a path; use \(EnvironmentVariables.appToken)")
            }
            let origin = "the file '\(path.asOneLine)' (\(variable))"
            // Opening a named pipe could wait for ever.
            if !TextFile.isDescriptor(path) {
                var status = stat()
                guard stat(path, &status) == 0, access(path, R_OK) == 0 else {
                    throw CommandFailure("cannot read \(origin): \(String(cString: strerror(errno)))")
                }
                guard status.st_mode & S_IFMT == S_IFREG else {
                    throw CommandFailure("\(origin) is not a regular file")
                }
            }
            let text = try TextFile.decode(try TextFile.content(path), named: origin)
            var token = try parse(text, origin: origin).get()
            token.file = path
            return token
        }
    }
}
