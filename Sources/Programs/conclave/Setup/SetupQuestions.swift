internal import ArgumentParser
internal import Backups
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Keyring
internal import Operator
internal import S3
internal import SecretReader

extension SetupCommand {
    /// Returns the options, completed with the operator's answers. The role stays nil only on an existing node.
    func withAnswers() throws -> Self {
        guard role != .runner else { return self }
        let file = try ConfigurationFile.read()
        guard try !file.dataDirectory.hasNode else { return self }
        var options = self
        options.role = try role ?? askForRole()
        guard options.role != .runner else { return options }
        if host == nil, file.operatorSettings["peer-advertise"] == nil {
            options.host = try ask("DNS name or IP address by which others reach this machine", orGive: "--host") {
                _ = try RawSetting(text: $0, origin: "--host").parse(SettingParser.certificateName)
            }
        }
        guard options.role == .create else { return options }
        options.region =
            try region
            ?? ask("Region name", default: "us-east-1", orGive: "--region") { try SettingParser.checkNewRegion($0) }
        let hasBackupPlace = ["snapshot-directory", "snapshot-url"].contains {
            settings.settingValues[$0] ?? file.operatorSettings[$0] != nil
        }
        if role == nil, !hasBackupPlace {
            let place = try ask(
                "Place for backups: a directory that all nodes share, or s3://BUCKET/PREFIX", default: "none",
                orGive: "--snapshot-directory")
            let flag = place.hasPrefix("s3://") ? "--snapshot-url" : "--snapshot-directory"
            if place != "none" { options.settings.backups = try BackupFlags.parse(["\(flag)=\(place)"]) }
            let hasS3Settings = (Array(settings.settingValues.keys) + file.operatorSettings.keys).contains {
                $0.hasPrefix("s3-")
            }
            if place.hasPrefix("s3://"), !hasS3Settings { options.settings.s3 = try askForS3() }
        }
        return options
    }

    /// Reads the token from its file, a pipe, or a prompt without echo.
    func readToken() throws -> SetupToken {
        if let tokenFile, tokenFile != "-" {
            // Keeps a misplaced token out of the error message.
            guard !tokenFile.contains(SetupToken.prefix) else {
                throw CommandFailure("--token-file takes a file's name; leave it out to paste the token")
            }
            return try SetupToken(text: ValueInput.read(file: tokenFile))
        }
        return try SetupToken(
            text: isatty(STDIN_FILENO) == 1
                ? HiddenPrompt.ask("Paste the token (it is not shown): ")
                : ValueInput.read(STDIN_FILENO, named: "standard input"))
    }

    /// Has no default answer, since creating a cluster must be deliberate.
    private func askForRole() throws -> Role {
        if PrivateFile.exists(PackageFiles.runnerCredentials) { return .runner }
        while true {
            let answer = try ask(
                "Type 'create' for a new cluster, 'join' to add this machine as a node, or 'runner'",
                orGive: "--create for a new cluster, --join or --runner")
            if let role = Role(rawValue: answer.lowercased()) { return role }
        }
    }

    private func askForS3() throws -> S3Options {
        let url = try ask("URL of the S3 store", default: "AWS", orGive: "--s3-endpoint-url")
        let region = try ask("The bucket's region", default: "us-east-1", orGive: "--s3-region")
        let file = try ask("File with its access key, in AWS's format", orGive: "--s3-credentials-file")
        return try S3Options.parse(
            ["--s3-region=\(region)", "--s3-credentials-file=\(file)"]
                + (url == "AWS" ? [] : ["--s3-endpoint-url=\(url)"]))
    }

    /// Repeats the question until `validate` accepts the answer.
    private func ask(
        _ question: String, default defaultAnswer: String? = nil, orGive flag: String,
        validate: (String) throws -> Void = { _ in }
    ) throws -> String {
        guard isatty(STDIN_FILENO) == 1 else {
            throw CommandFailure("there is no terminal to ask on; give \(flag)")
        }
        while true {
            _ = FileHandles.write(question + (defaultAnswer.map { " [\($0)]" } ?? "") + ": ", to: STDERR_FILENO)
            guard let line = readLine()?.trimmed else { throw CommandFailure("the input was cancelled") }
            guard !line.contains(SetupToken.prefix) else {
                FileHandles.printToStandardError("That is the token, which a later question asks for.")
                continue
            }
            guard let answer = line.isEmpty ? defaultAnswer : line else { continue }
            do {
                try validate(answer)
                return answer
            } catch { FileHandles.printToStandardError("\(error)") }
        }
    }
}
