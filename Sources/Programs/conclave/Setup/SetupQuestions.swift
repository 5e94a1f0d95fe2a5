internal import ArgumentParser
internal import Backups
internal import CommandLine
internal import Crypto
internal import Encodings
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
        // The answers of an earlier run are the defaults.
        let earlier = file.settings
        let asksForHost = host == nil && file.operatorSettings["peer-advertise"] == nil
        if asksForHost {
            options.host = try ask(
                "DNS name or IP address by which others reach this machine",
                default: earlier["peer-advertise"].flatMap { NodeAddress($0)?.host }, orGive: "--host"
            ) {
                _ = try RawSetting(text: $0, origin: "--host").parse(SettingParser.certificateName)
            }
        }
        guard options.role != .join else { return options }
        if options.role == .create {
            let defaultRegion = try SetupProgress.read()?.region ?? "us-east-1"
            options.region =
                try region
                ?? ask("Region name", default: defaultRegion, orGive: "--region") {
                    try SettingParser.checkNewRegion($0)
                }
        }
        // A command line that has what is required gets no optional question, since it may be a script's.
        let asksEverything = role == nil || asksForHost
        let known = file.operatorSettings.merging(settings.settingValues) { $1 }
        if known["snapshot-directory"] ?? known["snapshot-url"] == nil, asksEverything || options.role == .restore {
            try options.askForBackupPlace(known, earlier: earlier)
        }
        guard asksEverything else { return options }
        try options.askForBalancer(known, earlier: earlier)
        if options.role == .restore, restore.givenNames.allSatisfy({ $0 == "at" }) {
            let answer = try ask(
                "File with the seal key of an old node, or none to enter shares later", default: "none",
                orGive: "--shares")
            if answer != "none" { options.restore.sealKeyFile = answer }
        }
        return options
    }

    private mutating func askForBackupPlace(_ known: [String: String], earlier: [String: String]) throws {
        let place = try ask(
            "Place \(role == .restore ? "of the" : "for") backups: a directory that all nodes share, or s3://BUCKET/PREFIX",
            default: earlier["snapshot-directory"] ?? earlier["snapshot-url"] ?? (role == .restore ? nil : "none"),
            orGive: "--snapshot-directory or --snapshot-url")
        guard place != "none" else { return }
        let isBucket = place.hasPrefix("s3://")
        settings.backups = try BackupFlags.parse(["\(isBucket ? "--snapshot-url" : "--snapshot-directory")=\(place)"])
        if isBucket, !known.keys.contains(where: { $0.hasPrefix("s3-") }) { settings.s3 = try askForS3(earlier) }
    }

    /// - Parameter known: The settings that need no question.
    private mutating func askForBalancer(_ known: [String: String], earlier: [String: String]) throws {
        func answer(_ question: String, _ setting: String, default defaultAnswer: String) throws -> String? {
            guard known[setting] == nil else { return nil }
            let text = try ask(question, default: earlier[setting] ?? defaultAnswer, orGive: "--\(setting)") {
                guard $0 != "none" else { return }
                _ = try ServeSettings(SettingsSource(flags: ["data-dir": "/", setting: $0]))
            }
            return text == "none" ? nil : text
        }
        let nameQuestion = "Public name by which clients call the cluster, such as a load balancer's"
        if let names = try answer(nameQuestion, "tls-names", default: "none") { settings.tlsNames = [names] }
        guard known["tls-names"] != nil || !settings.tlsNames.isEmpty else { return }
        let balancerQuestion =
            "IP address of the load balancer, if it sends the PROXY protocol as the guide's HAProxy does"
        if let addresses = try answer(balancerQuestion, "proxy-protocol-from", default: "none") {
            settings.proxyProtocolFrom = [addresses]
        }
        let healthQuestion = "Address and port for its health check, without TLS, or none"
        settings.opsListen = try answer(healthQuestion, "ops-listen", default: "0.0.0.0:9100") ?? settings.opsListen
    }

    /// Reads the token from its file, a pipe, or a prompt without echo.
    func readToken() throws -> SetupToken {
        if let tokenFile, tokenFile != "-" {
            // Keeps a misplaced token out of the error message.
            guard !tokenFile.contains(SetupToken.prefix) else {
                throw CommandFailure("--token-file takes a file's name; leave it out to paste the token")
            }
            var status = stat()
            if stat(tokenFile, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_mode & S_IROTH != 0 {
                FileHandles.warn(
                    "every user may have read the token in '\(tokenFile)'; keep such files at mode 600, and delete this one"
                )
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
                "Type 'create' for a new cluster, 'join' to add this machine as a node, 'runner', or 'restore' "
                    + "to start from a backup",
                orGive: "--create for a new cluster, --join, --runner or --restore")
            if let role = Role(rawValue: answer.lowercased()) { return role }
        }
    }

    private func askForS3(_ earlier: [String: String]) throws -> S3Options {
        let url = try ask(
            "URL of the S3 store", default: earlier["s3-endpoint-url"] ?? "AWS", orGive: "--s3-endpoint-url")
        let region = try ask("The bucket's region", default: earlier["s3-region"] ?? "us-east-1", orGive: "--s3-region")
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
            guard let answer = line.isEmpty ? defaultAnswer : line else {
                FileHandles.printToStandardError("This question needs an answer.")
                continue
            }
            do {
                try validate(answer)
                return answer
            } catch { FileHandles.printToStandardError("\(error)") }
        }
    }
}
