internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import Notifications
internal import SignIn

/// The secrets of a file's items, from `--secrets-dir`. Each has a fixed file name, so whoever edits the YAML file can
/// choose neither a path nor another item's secret.
struct FileSecrets {
    static let clientSecretName = "client-secret"

    var clientSecret: String?
    var urlsByReceiver: [String: String] = [:]

    static func digest(of secret: String) -> String { SHA256.hash(secret.utf8.span.bytes).hex }
}

extension FileSecrets {
    /// Skips missing files, since an unchanged item needs none.
    init(for file: ApplyFile, in directory: String?) async throws {
        self.init()
        guard let directory else { return }
        guard let root = try Self.resolve(directory) else {
            throw CommandFailure("'\(directory)' (--secrets-dir) does not exist")
        }
        if file.signIn?.isPublicClient == false, let secret = try Self.read(Self.clientSecretName, in: root) {
            guard SignInSettings.isValid(clientSecret: secret) else {
                throw CommandFailure(
                    "'\(root)/\(Self.clientSecretName)' must be one line of 1 to 1024 ASCII characters")
            }
            clientSecret = secret
        }
        for receiver in file.receivers ?? [] {
            guard let url = try Self.read(receiver.urlFileName, in: root)?.trimmed else { continue }
            do { try await receiver.validate(url: url) } catch {
                throw CommandFailure("\(receiver.label), with '\(root)/\(receiver.urlFileName)': \(error)")
            }
            urlsByReceiver[receiver.name] = url
        }
    }

    /// Follows a link only to a file of the same name inside the directory, which is how Kubernetes mounts a Secret.
    private static func read(_ name: String, in root: String) throws -> String? {
        guard let path = try resolve("\(root)/\(name)") else { return nil }
        guard path.hasPrefix(root == "/" ? root : root + "/"), path.hasSuffix("/" + name) else {
            throw CommandFailure("'\(root)/\(name)' is a link to another file; put the file itself there")
        }
        var text = try TextFile.read(path)
        while text.last?.isNewline == true { text.removeLast() }
        return text
    }

    /// Returns the path without links; nil if it does not exist.
    private static func resolve(_ path: String) throws -> String? {
        guard let resolved = realpath(path, nil) else {
            let code = errno
            if code == ENOENT { return nil }
            throw CommandFailure("cannot open '\(path)': \(String(cString: strerror(code)))")
        }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}

extension ReceiverSettings {
    var urlFileName: String { "\(name).url" }
}
