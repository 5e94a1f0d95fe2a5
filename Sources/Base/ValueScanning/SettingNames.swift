/// A set of words that ignores case, and that is searched without copying a part of a value into a string.
package struct Vocabulary: Sendable {
    private let wordsByLength: [Int: [[UInt8]]]

    /// - Parameter words: Letters, digits and underscores, separated by whitespace.
    package init(_ words: String) {
        wordsByLength = Dictionary(
            grouping: words.split(whereSeparator: \.isWhitespace).map { $0.utf8.map { $0 | 0x20 } }, by: \.count)
    }

    package func contains(_ text: UnsafeRawBufferPointer) -> Bool {
        wordsByLength[text.count]?.contains { word in
            word[0] == text[0] | 0x20 && word.elementsEqual(text) { $0 == $1 | 0x20 }
        } ?? false
    }

    package func hasSuffix(of text: UnsafeRawBufferPointer) -> Bool {
        wordsByLength.keys.contains { $0 <= text.count && contains(text.part(text.count - $0..<text.count)) }
    }

    package func occurs(in text: UnsafeRawBufferPointer) -> Bool {
        wordsByLength.keys.contains { length in
            length <= text.count && (0...text.count - length).contains { contains(text.part($0..<$0 + length)) }
        }
    }
}

/// Tells from a setting's name what its value is.
package enum SettingNames {
    private static let credentials = Vocabulary("pass pwd secret token key auth cred")
    private static let harmless = Vocabulary(
        """
        host hosts hostname servers address endpoint port protocol region engine driver type env environment
        dbname catalog schema user username userid uid accountname endpointsuffix
        pghost pgport pguser pgdatabase ssl sslmode tls encrypt timeout charset encoding timezone size
        """)
    private static let passwords = Vocabulary("pass pwd")
    /// Without a setting for the password, `DATABASE=...` may hold the database's password.
    private static let harmlessBesidePassword = Vocabulary("database server source")
    /// The public members of OAuth clients, and of Azure's and Google's service accounts.
    private static let publicIdentifiers = Vocabulary(
        """
        client_id clientid tenant_id tenantid project_id projectid subscription_id subscriptionid
        client_email auth_uri token_uri x509_cert_url universe_domain
        """)

    package static func mentionsPassword(_ text: UnsafeRawBufferPointer) -> Bool { passwords.occurs(in: text) }

    /// Whether the value is harmless even if it looks generated.
    package static func isPublic(_ name: UnsafeRawBufferPointer) -> Bool { publicIdentifiers.hasSuffix(of: name) }

    package static func isCredential(_ name: UnsafeRawBufferPointer) -> Bool { credentials.occurs(in: name) }

    /// Whether the name or its last word is known, as in `DB_HOST` and `connectTimeout`.
    package static func isHarmless(_ name: UnsafeRawBufferPointer, isBesidePassword: Bool) -> Bool {
        let lastWordStart = name.indices.dropFirst().last { startsWord(at: $0, in: name) }
        let lastWord = name.part((lastWordStart ?? 0)..<name.count)
        let isKnown =
            harmless.contains(name) || harmless.contains(lastWord)
            || isBesidePassword && harmlessBesidePassword.contains(lastWord)
        return isKnown && !isCredential(name)
    }

    package static func words(in name: UnsafeRawBufferPointer) -> [UnsafeRawBufferPointer] {
        let starts = name.indices.filter { $0 == 0 || startsWord(at: $0, in: name) }
        return zip(starts, starts.dropFirst() + [name.count]).map { start, end in
            name.part(start..<(name[end - 1].isAny(of: "_-.") ? end - 1 : end))
        }
    }

    private static func startsWord(at index: Int, in name: UnsafeRawBufferPointer) -> Bool {
        name[index - 1].isAny(of: "_-.") || name[index - 1].isLowercase && name[index].isUppercase
    }
}

extension UnsafeRawBufferPointer {
    /// Whether digits and cases alternate as in a generated token, which is confidential even where a name belongs.
    package var looksGenerated: Bool {
        guard count >= 8 else { return false }
        let changeCount = zip(self, dropFirst()).count { previous, byte in
            previous.isDigit
                ? byte.isLowercase || byte.isUppercase
                : previous.isLowercase && byte.isUppercase
                    || (previous.isLowercase || previous.isUppercase) && byte.isDigit
        }
        return changeCount >= Swift.min(Swift.max(4, count / 5), 8)
    }
}
