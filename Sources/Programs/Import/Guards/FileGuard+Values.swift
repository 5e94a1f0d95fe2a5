internal import AWSClient
internal import CommandLine
internal import Crypto

/// The checks that need the values as the subcommand has read them.
extension FileGuard {
    /// How references to other stores begin.
    private static let references: [(beginning: String, store: String)] = [
        ("op://", "1Password"), ("{{ op://", "1Password"), ("{{op://", "1Password"), ("keeper://", "Keeper"),
        ("@Microsoft.KeyVault(", "Azure Key Vault"), ("{{resolve:", "AWS, through CloudFormation"),
        ("ref+vault://", "Vault, through vals"), ("ref+awssecrets://", "AWS, through vals"),
        ("ref+awsssm://", "AWS, through vals"),
    ]

    /// Refuses values that only point to a secret.
    func checkReferences(in items: [ImportItem]) throws(InvalidValue) {
        for item in items {
            guard let value = try? item.secret.get().versions.first?.value, value.isText else { continue }
            if let error = value.bytes.withUnsafeBytes({ referenceError(in: $0[...], name: item.name) }) { throw error }
        }
    }

    private func referenceError(in value: TextSlice, name: String) -> InvalidValue? {
        let isJSON = value.begins(with: "{\"") || value.begins(with: "[")
        let reference = Self.references.first {
            value.begins(with: $0.beginning) || (isJSON && value.position(of: "\"" + $0.beginning) != nil)
        }
        guard let reference else {
            guard hasPlaceholder(value) else { return nil }
            return refusal("has a ${...} placeholder in '\(name.asOneLine)'", "write the value itself")
        }
        let finding = "has a reference to \(reference.store) in place of the value of '\(name.asOneLine)'"
        guard reference.store == "1Password" else { return refusal(finding, "export the values from that store") }
        guard format == .env, value.begins(with: "op://") else {
            return refusal(finding, "convert it: op inject -i \(fileWord) | " + importCommand(format, from: "-"))
        }
        // Unlike `op inject`, this passes values on without their being parsed as .env syntax.
        let filter = #"[inputs | capture("^\\s*(export\\s+)?(?<name>[\\w.-]+)\\s*=").name | {(.): env[.]}] | add"#
        return conversion(
            finding, command: "op run --no-masking --env-file \(fileWord) -- jq -nR \(filter.shellQuoted) \(fileWord)")
    }

    /// Whether the value has a `${NAME}` or `${NAME:default}` that Spring or `envsubst` would replace.
    private func hasPlaceholder(_ value: TextSlice) -> Bool {
        switch format {
        // `.env` files have their own rules for references, and JSON has no such convention.
        case .env, .json: return false
        // A Secret often holds a whole script or configuration file, whose placeholders are part of the value.
        case .kubernetes: guard value.begins(with: "${"), value.ends(with: "}") else { return false }
        case .properties, .yaml: break
        }
        var cursor = TextCursor(value)
        while let character = cursor.next() {
            guard character == "$", cursor.take("{") else { continue }
            let name = cursor.take(while: { $0.isIdentifierCharacter || $0.isOne(of: "-.") })
            if !name.isEmpty, cursor.peek?.isOne(of: "}:") == true { return true }
        }
        return false
    }

    /// Refuses a `.env` file that seems to be Java properties, if Java reads one of its values differently. A file
    /// whose name says `.env` only gets warnings.
    ///
    /// - Returns: A warning for each value that is more likely followed by a comment than cut short.
    func checkIsNotProperties(_ text: SecretBytes, entries: [EnvironmentReader.Entry]) throws(InvalidValue) -> [String]
    {
        let values = Dictionary(
            entries.compactMap { entry in (try? entry.value.get()).map { (entry.line, $0) } },
            uniquingKeysWith: { first, _ in first })
        let isNamedProperties = hasExtension("properties")
        let refuses = isNamedProperties || !isNamedEnv
        var warnings: [String] = []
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
                if Self.hasJavaEscapes(raw.prefix(stored.count)) {
                    if refuses {
                        misreadLine = number
                    } else {
                        warnings.append(
                            "\(String(decoding: name, as: UTF8.self)) has backslashes; if the file is Java "
                                + "properties, where they are escapes, use 'conclave import properties'")
                    }
                }
                guard !rest.isEmpty else { continue }
                if rest.begins(with: "# ") || !refuses {
                    warnings.append(
                        "\(String(decoding: name, as: UTF8.self)) ends before ' #'; if the file is Java properties, "
                            + "which have no such comments, use 'conclave import properties'")
                } else {
                    misreadLine = number
                }
            }
        }
        if let misreadLine {
            throw wrongSubcommand("Java properties, which give line \(misreadLine) another value", use: .properties)
        }
        return warnings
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
