internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
package import Keyring

/// Options for passing shares to a command. Shares are never command-line arguments, and are not echoed on a terminal.
package struct ShareOptions: ParsableArguments {
    private static let inputByteCountMax = 64 << 10

    @Flag(
        name: .customLong("shares"),
        help: "Ask for shares on the terminal, or read them from standard input, one on each line.")
    var readsInput = false

    @Option(name: .customLong("share-file"), help: "A file with shares, one on each line. May be repeated.")
    var files: [String] = []

    package init() {}

    package var namesFiles: Bool { !files.isEmpty }
    package var hasShareSource: Bool { readsInput || !files.isEmpty }

    /// Passes the text of each share to `consume`, until it returns true to signal that it has enough.
    func readShares(_ consume: (SecretBytes) throws -> Bool) throws {
        for file in files {
            if try Self.readLines(of: try PrivateFile.readText(file), from: "'\(file)'", consume) { return }
        }
        guard readsInput else { return }
        guard isatty(STDIN_FILENO) == 0 else { return Self.prompt(consume) }
        _ = try Self.readLines(of: Self.readStandardInput(), from: "standard input", consume)
    }

    func collectShares(for labels: [SealLabel]) throws -> ShareCollector {
        guard labels.contains(where: { !$0.isUnattended }) else {
            throw CommandFailure("these keys are under no seal of shares")
        }
        var collector = ShareCollector(for: labels)
        try readShares {
            try collector.add(try Share(text: $0))
            return collector.key != nil
        }
        return collector
    }

    /// - Returns: Nil if neither `--shares` nor `--share-file` was given.
    package func key(for labels: [SealLabel]) throws -> SealKey? {
        guard hasShareSource else { return nil }
        let collector = try collectShares(for: labels)
        guard let key = collector.key else {
            throw CommandFailure("too few shares: \(collector.progress?.summary ?? "none was entered")")
        }
        return key
    }

    /// Passes each line to `consume`, skipping blank lines and comments. Returns true once `consume` does.
    private static func readLines(of text: SecretBytes, from origin: String, _ consume: (SecretBytes) throws -> Bool)
        throws -> Bool
    {
        let lines: [(number: Int, text: SecretBytes)] = text.withUnsafeBytes { bytes in
            bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated().compactMap {
                index, line in
                guard let first = line.first(where: { $0 > UInt8(ascii: " ") }), first != UInt8(ascii: "#") else {
                    return nil
                }
                return (index + 1, SecretBytes(copying: UnsafeRawBufferPointer(rebasing: line)))
            }
        }
        guard !lines.isEmpty else { throw CommandFailure("\(origin) has no share") }
        for line in lines {
            do { if try consume(line.text) { return true } } catch {
                throw CommandFailure("line \(line.number) of \(origin): \(error)")
            }
        }
        return false
    }

    private static func readStandardInput() throws(CommandFailure) -> SecretBytes {
        let content: SecretBytes
        do { content = try SecretBytes.readAll(from: STDIN_FILENO, byteCountMax: inputByteCountMax) } catch {
            throw CommandFailure(error.message(about: "standard input"))
        }
        return try TextFile.decode(content, named: "standard input", repairing: true)
    }

    /// Prompts for shares on the terminal. A typo rejects only that share, and keeps the shares entered before it.
    private static func prompt(_ consume: (SecretBytes) throws -> Bool) {
        var originalSettings = termios()
        tcgetattr(STDIN_FILENO, &originalSettings)
        var noEchoSettings = originalSettings
        noEchoSettings.c_lflag &= ~tcflag_t(ECHO)
        tcsetattr(STDIN_FILENO, TCSANOW, &noEchoSettings)
        // Shares that were pasted and not needed must not reach the shell.
        defer { tcsetattr(STDIN_FILENO, TCSAFLUSH, &originalSettings) }
        while true {
            FileHandles.printToStandardError("Enter a share (it is not shown), or an empty line to end:")
            var count = 0
            let line = SecretBytes(count: 4_096) { count = Glibc.read(STDIN_FILENO, $0.baseAddress, $0.count) }
            guard count > 1 else { return }
            do {
                if try consume(SecretBytes(copying: line.bytes.extracting(0..<count))) { return }
                FileHandles.printToStandardError("Taken.")
            } catch { FileHandles.printToStandardError("Not taken: \(error)") }
        }
    }
}

extension ShareCollector.Progress {
    var summary: String {
        "seal '\(seal)' has \(entered.count) of the \(threshold) shares that it takes (number \(entered.map { "\($0)" }.joined(separator: ", ")))"
    }
}
