internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Identities
internal import JSON
internal import NIOCore
internal import TLS

extension AccessKeyCommands {
    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Give an application its own user, grants and key, and print one token.",
            discussion: """
                The token has the key and this cluster's address, region and CAs. It is shown once. With it in \
                CONCLAVE_APP_TOKEN, conclave needs no other setting.

                An existing user keeps its rights, and can have two keys. To replace a key, create another one, \
                deploy it, and revoke the old one. If an inactive key is in the way, the command asks to delete it.

                Example:
                  conclave access key create shop --read 'prod/shop/*'
                  conclave access key create shop --read 'ssm:/prod/shop/*' --for-sdk
                """)

        @Argument(help: "The name of the application's user, which is created if it is missing.")
        var name: String

        @Option(
            help: ArgumentHelp(
                "Grant reading these secrets: a name, a folder, or a pattern with * and ? in quotes. For parameters, begin with ssm:. Can be repeated.",
                valueName: "pattern"))
        var read: [String] = []

        @Option(
            help: ArgumentHelp(
                "Grant reading, creating, changing and deleting these secrets. Can be repeated.", valueName: "pattern"))
        var write: [String] = []

        @Flag(help: "Print an AWS profile with the key instead, for a program that calls the API with an SDK.")
        var forSdk = false

        @OptionGroup var confirmation: Confirmation<PlainConsent>
        @OptionGroup var options: ClientOptions

        private var user: String { "the user \(name.asOneLine)" }

        /// The key comes last, so that a run that fails earlier can be repeated.
        func run() async throws {
            let patterns = try patterns(read, .read) + patterns(write, .write)
            let client = try options.client(retryPolicy: .conflicts)
            let caller = try await client.callerARN(as: ARN.self)
            let connection = try await KeyConnection(client)
            let keys = try await client.keys(of: name)
            let obsoleteKey = try keyToDelete(among: keys ?? [])
            guard !confirmation.isDryRun else {
                try printPlan(createsUser: keys == nil, patterns, deleting: obsoleteKey, connection)
                if keys != nil, case let rights = await rights(client), rights != [] {
                    FileHandles.printToStandardError("The user exists already. " + rightsText(rights))
                }
                return
            }
            try FileHandles.makeOutputPrivate()
            if let obsoleteKey {
                FileHandles.printToStandardError(
                    "A user can have two keys, so the inactive key \(obsoleteKey.accessKeyId) of \(user) must be deleted first."
                )
                _ = try confirmation.confirm(typing: "delete", options.format)
            }
            if keys == nil {
                try await client.iam(
                    "CreateUser", ["UserName": name], isIdempotent: true, ignoring: "EntityAlreadyExists")
            }
            for (access, pattern) in patterns {
                _ = try await Grantee(kind: .user, name: name, client: client).add(
                    SecretGrant(access: access, pattern: pattern, partition: caller.partition, account: caller.account))
                await client.warnIfNothingMatches(pattern)
            }
            let rights = await rights(client)
            if let obsoleteKey { try await deleteKey(obsoleteKey.accessKeyId, client) }
            let profile = forSdk ? sdkProfile(connection, client.settings) : nil
            let id = try await createAndPrintKey(client, connection, profile: profile, rights: rights)
            let summary = [
                "Created the key \(id) for \(keys == nil ? "the new" : "the existing") user \(name.asOneLine), at "
                    + "\(connection.endpoints.map(\.url).joined(separator: ", ")) in \(connection.region)."
            ]
            let usage = profile?.instructions ?? "The token is shown once. Set it as \(EnvironmentVariables.appToken)."
            FileHandles.printToStandardError(
                (summary + connection.notes + [rightsText(rights), usage]).joined(separator: "\n"))
        }

        private func patterns(_ texts: [String], _ access: SecretGrant.Access) throws(CommandFailure)
            -> [(SecretGrant.Access, SecretPattern)]
        {
            try texts.map { text throws(CommandFailure) in (access, try SecretPattern(option: text, for: access)) }
        }

        /// Returns the key that must make room for a new one; nil if there is room.
        private func keyToDelete(among keys: [UserKey]) throws(CommandFailure) -> UserKey? {
            guard keys.count >= UserKey.countPerUserMax else { return nil }
            if let inactive = keys.first(where: { !$0.active }) { return inactive }
            throw CommandFailure(
                "nothing was changed, since \(user) has two active keys, which is the limit; find the one to give up "
                    + "with 'conclave access key list \(name.asShellWord)\(ConnectionFlags().suffix)', and revoke it")
        }

        private func deleteKey(_ id: String, _ client: APIClient) async throws {
            try await client.iam(
                "DeleteAccessKey", ["UserName": name, "AccessKeyId": id], isIdempotent: true, ignoring: "NoSuchEntity")
        }

        private func sdkProfile(_ connection: KeyConnection, _ settings: ClientSettings) -> SDKProfile {
            let caPath = settings.caFile.map {
                $0.hasPrefix("/") ? $0 : FileManager.default.currentDirectoryPath + "/" + $0
            }
            return SDKProfile(user: name, connection: connection, caPath: caPath?.asOneLine)
        }

        /// Deletes the key again if it cannot be printed, since nobody would have its secret.
        ///
        /// - Returns: The key's ID.
        private func createAndPrintKey(
            _ client: APIClient, _ connection: KeyConnection, profile: SDKProfile?, rights: [String]?
        ) async throws -> String {
            let answer: XMLAnswer
            do { answer = try await client.iam("CreateAccessKey", ["UserName": name]) } catch let error as ClientFailure
                where error.code == nil || error.isRetryable
            {
                throw error.withAdvice(
                    "a key that nobody holds may exist now, so revoke any new one in: "
                        + "conclave access key list \(name.asShellWord)\(ConnectionFlags().suffix)")
            }
            guard let id = answer.text("AccessKeyId"), let secret = answer.secret("SecretAccessKey") else {
                throw CommandFailure("the answer has no key; check the endpoint with 'conclave whoami'")
            }
            let token = AppToken(
                accessKeyID: id, secret: secret, region: connection.region, endpoints: connection.endpoints,
                cas: connection.cas)
            var problem = "the token would be too long"
            if let text = profile?.text(accessKeyID: id, secret: secret) ?? token.encoded() {
                let output = options.format == .json ? json(text, of: token, profile: profile, rights: rights) : text
                do {
                    try FileHandles.printCredential(SecretBytes("", output, "\n"))
                    return id
                } catch { problem = error.description }
            }
            do { try await deleteKey(id, client) } catch {
                throw CommandFailure(
                    "the new key could not be printed (\(problem)), nor deleted (\(error)); run: conclave access key revoke \(id)"
                        + ConnectionFlags().suffix
                )
            }
            throw CommandFailure("the new key could not be printed (\(problem)), so it was deleted; run this again")
        }

        private func json(_ text: SecretBytes, of token: AppToken, profile: SDKProfile?, rights: [String]?)
            -> SecretBytes
        {
            var json = JSONWriter()
            json.object { json in
                json.member("access_key_id", token.accessKeyID)
                if profile != nil { json.member("config", secretText: text) }
                json.array("endpoints", token.endpoints) { $0.string($1.url) }
                json.member("profile", ifPresent: profile?.name)
                json.member("region", token.region)
                if let rights { json.array("rights", rights) { $0.string($1) } }
                if profile == nil { json.member("token", secretText: text) }
                json.member("user", name)
            }
            let buffer = json.finish()
            defer { buffer.wipe() }
            return buffer.withUnsafeReadableBytes { SecretBytes(copying: $0) }
        }

        /// Returns nil if the caller may not list them.
        private func rights(_ client: APIClient) async -> [String]? {
            await OtherAccess(kind: "user", name: name, revoked: nil, asking: client).sources
        }

        /// Names all rights, since an existing user may be an administrator.
        private func rightsText(_ rights: [String]?) -> String {
            guard let rights else {
                return
                    "It has all rights of that user, which could not be listed; check them with 'conclave access list'."
            }
            guard !rights.isEmpty else {
                return "It has no access to secrets yet. To give some, run: "
                    + "conclave access grant --user \(name.asShellWord) --read PATTERN" + ConnectionFlags().suffix
            }
            return "It has access through:" + rights.map { "\n  " + $0.asOneLine }.joined()
        }

        private func printPlan(
            createsUser: Bool, _ patterns: [(SecretGrant.Access, SecretPattern)], deleting key: UserKey?,
            _ connection: KeyConnection
        ) throws {
            var steps = createsUser ? ["create \(user)"] : []
            steps += patterns.map { "grant \($0) on \($1.text)" }
            if let key { steps.append("delete the inactive key \(key.accessKeyId)") }
            steps.append("create a key of \(user) for \(connection.endpoints.map(\.url).joined(separator: ", "))")
            try CommandReport(
                ["plan": steps], text: "Nothing was changed. The command would:\n" + steps.map { "  \($0)\n" }.joined()
            ).print(as: options.format)
        }
    }
}
