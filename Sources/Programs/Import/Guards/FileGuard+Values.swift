internal import AWSClient
internal import CommandLine
internal import Crypto

/// The checks that need the values as the subcommand has read them.
extension FileGuard {
    /// Refuses values that only point to a secret.
    func checkReferences(in items: [ImportItem]) throws(InvalidValue) {
        for item in items {
            guard let value = item.fileValue, value.isText,
                let placeholder = value.bytes.withUnsafeBytes({ Placeholder(in: $0[...], format: format) })
            else { continue }
            if let error = refusal(of: placeholder, in: value.bytes, named: item.name) { throw error }
        }
    }

    /// - Returns: Nil if the placeholder may be the value itself.
    func refusal(of placeholder: Placeholder, in value: SecretBytes, named name: @autoclosure () -> String)
        -> InvalidValue?
    {
        let skipAdvice = ", or leave such values out with --skip-placeholders"
        switch placeholder {
        case .likely, .possible:
            return nil
        case .variable(let syntax):
            return refusal(
                "has a \(syntax) placeholder in '\(name().asOneLine)'", "write the value itself" + skipAdvice)
        case .reference(let store):
            let finding = "has a reference to \(store) in place of the value of '\(name().asOneLine)'"
            guard store == "1Password" else {
                return refusal(finding, "export the values from that store" + skipAdvice)
            }
            return value.withUnsafeBytes { onePasswordRefusal(finding, value: $0[...]) }
        }
    }

    private func onePasswordRefusal(_ finding: String, value: TextSlice) -> InvalidValue {
        guard format == .env, value.begins(with: "op://") else {
            return refusal(finding, "convert it: op inject -i \(fileWord) | " + importCommand(format, from: "-"))
        }
        // Unlike `op inject`, this passes values on without their being parsed as .env syntax.
        let filter = #"[inputs | capture("^\\s*(export\\s+)?(?<name>[\\w.-]+)\\s*=").name | {(.): env[.]}] | add"#
        return conversion(
            finding, command: "op run --no-masking --env-file \(fileWord) -- jq -nR \(filter.shellQuoted) \(fileWord)")
    }

    /// Refuses a `.env` file that seems to be Java properties, if Java reads one of its values differently. A file
    /// whose name says `.env` is taken at its word.
    func checkIsNotProperties(_ text: SecretBytes, entries: [EnvironmentReader.Entry]) throws(InvalidValue) {
        let isNamedProperties = hasExtension("properties")
        guard isNamedProperties || !isNamedEnv else { return }
        let values = Dictionary(
            entries.compactMap { entry in (try? entry.value.get()).map { (entry.line, $0) } },
            uniquingKeysWith: { first, _ in first })
        var misreadLine: Int?
        text.withUnsafeBytes { bytes in
            for (number, line) in zip(1..., bytes[...].lines) where misreadLine == nil {
                guard let stored = values[number], let (name, raw) = line.assignment else { continue }
                let isUnquoted = !raw.begins(with: "\"") && !raw.begins(with: "'")
                let rest = raw.dropFirst(stored.count).drop { Unicode.Scalar($0).isSpaceOrTab }
                if isNamedProperties, !isUnquoted || !rest.isEmpty || raw.occurrences(of: "\\") > 0 {
                    misreadLine = number
                }
                guard isUnquoted, !name.isIdentifier else { continue }
                // A `#` before a space more likely begins a comment than the rest of a value.
                if Self.hasJavaEscapes(raw.prefix(stored.count)) || !(rest.isEmpty || rest.begins(with: "# ")) {
                    misreadLine = number
                }
            }
        }
        if let misreadLine {
            throw wrongSubcommand("Java properties, which give line \(misreadLine) another value", use: .properties)
        }
    }

    /// Whether the value has backslashes, and all are escapes that `Properties.store` writes. `C:\temp` has none.
    private static func hasJavaEscapes(_ value: TextSlice) -> Bool {
        guard value.occurrences(of: "\\") > 0,
            !value.dropFirst().begins(with: ":\\") || value.position(of: "\\\\") != nil
        else { return false }
        var cursor = TextCursor(value)
        while let character = cursor.next() {
            if character == "\\", cursor.next()?.isOne(of: "\\=:#! tnrfu") == false { return false }
        }
        return true
    }
}
